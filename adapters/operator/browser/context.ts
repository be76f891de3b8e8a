/**
 * The Preact contexts shared by all components: the member's latest status report (the overview), the parameters in the
 * address, and the function that starts an operator action.
 */
import { type ComponentChild, createContext } from 'preact'
import { useContext } from 'preact/hooks'
import type { PageOverview } from '../answers.ts'
import type { Params } from './address.ts'
import type { Command } from './command.ts'

export interface Action {
  readonly title: string
  /** Explains the effect of the action. */
  readonly text?: ComponentChild
  /** A consequence that the operator may not expect, as a clause. */
  readonly warning?: string | undefined
  /** Returns the `embedded-coord` command that does exactly the same, or undefined if there is none. */
  command(input: string): Command | undefined
  /** The label of the button. */
  readonly verb: string
  /** The labels of the dialog's buttons. They default to "Cancel" and `verb`. */
  readonly choices?: readonly [dismiss: string, confirm: string]
  /** The target of the action, which is appended to the button's accessible name. */
  readonly of: string
  readonly isDangerous?: boolean
  /** Whether the action is read-only. For other actions, the dialog prompts for a reason to record in the audit log. */
  readonly onlyReads?: boolean
  /** Whether the action reads or writes node data, and so is not offered if the page hides values. */
  readonly needsValues?: boolean
  /**
   * Set if the action cannot hit anything but its target, for example because the target's id is never reused. The
   * member applies every other action only to the state that the page showed (lib/operator/as-of.ts).
   */
  readonly isUnconditional?: boolean
  /**
   * Whether the user can cancel the running action. A cancellable action reports progress and stops when its signal
   * aborts.
   */
  readonly canStop?: boolean
  /** A text field in the dialog. If `initial` is set, it is a multi-line editor. */
  readonly input?: { readonly label: string; readonly initial?: string; readonly isRequired?: boolean } | undefined
  /** Loads the action that the dialog shows instead, if the row has only some of its targets. */
  readonly load?: (() => Promise<Action>) | undefined
  /** Performs the action. Resolves with a message, with the next step, or with undefined to close the dialog. */
  run(confirmation: Confirmation): Promise<string | NextStep | undefined>
}

/** A more forceful action, which the dialog offers after the first one has failed. */
export interface NextStep {
  readonly problem: string
  /** The label of a checkbox that enables the action, so that a double click cannot confirm it. */
  readonly consent: string
  readonly action: Action
}

export interface Confirmation {
  readonly input: string
  readonly signal: AbortSignal
  /** Shows the progress of the action. */
  readonly report: (text: string) => void
  /** Requests a change, and adds the dialog's reason and condition. */
  readonly send: <T>(name: string, body: object) => Promise<T>
}

export interface OpenAction {
  readonly action: Action
  readonly asOf: string | undefined
}

export interface PageContext {
  readonly overview: PageOverview
  /** When the member's latest status report was received, by the browser's clock. */
  readonly cameAt: number | undefined
  /** Whether the member has stopped, or the latest attempt to fetch its status failed. */
  readonly isStale: boolean
  /** Why the page is stale, as a predicate of the member. */
  readonly staleText: string
  /** The member's wall-clock time, as of its latest status report. */
  readonly now: number
  /** Opens the confirmation dialog of an action. Undefined if the visitor has read-only access. */
  readonly act: ((open: OpenAction) => void) | undefined
  readonly params: URLSearchParams
  /** Changes parameters in the address, without adding an entry to the browser's history. */
  readonly setParams: (changes: Params) => void
}

export const Context = createContext<PageContext | undefined>(undefined)

export const usePage = (): PageContext => useContext(Context) as PageContext

/** The zxid as of which the member read the data that a component shows. */
export const AsOf = createContext<string | undefined>(undefined)

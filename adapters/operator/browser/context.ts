/**
 * The Preact context shared by all components: the member's latest status report (the overview), and the function that
 * starts an operator action.
 */
import { type ComponentChild, createContext } from 'preact'
import { useContext } from 'preact/hooks'
import type { PageOverview } from '../answers.ts'

export interface Action {
  readonly title: string
  /** Explains the effect of the action. */
  readonly text?: ComponentChild
  /** The arguments of the equivalent `embedded-coord` command. */
  readonly command: readonly string[]
  /** The label of the button. */
  readonly verb: string
  /** The target of the action, which is appended to the button's accessible name. */
  readonly of: string
  readonly isDangerous?: boolean
  /** Whether the action is read-only. For other actions, the dialog prompts for a reason to record in the audit log. */
  readonly onlyReads?: boolean
  /**
   * Whether the user can cancel the running action. A cancellable action reports progress and stops when its signal
   * aborts.
   */
  readonly canStop?: boolean
  /**
   * The label of an optional text field in the dialog. The entered text is passed to `run`, and appended to the
   * equivalent CLI command.
   */
  readonly input?: string
  /** Loads the action that the dialog shows instead, if the row has only some of its targets. */
  readonly load?: (() => Promise<Action>) | undefined
  /** Performs the action. Resolves with a message to display, or with undefined to close the dialog. */
  run(reason: string | undefined, progress: Progress, input?: string): Promise<string | undefined>
}

export interface Progress {
  readonly signal: AbortSignal
  readonly report: (text: string) => void
}

/** Opens the confirmation dialog of an action. Undefined if the visitor has read-only access. */
type Act = ((action: Action) => void) | undefined

export interface PageContext {
  readonly overview: PageOverview
  /** When the member's latest status report was received, by the browser's clock. */
  readonly cameAt: number | undefined
  /** Whether the latest attempt to fetch the member's status failed. */
  readonly isStale: boolean
  /** The member's wall-clock time, as of its latest status report. */
  readonly now: number
  readonly act: Act
}

export const Context = createContext<PageContext | undefined>(undefined)

export const usePage = (): PageContext => useContext(Context) as PageContext

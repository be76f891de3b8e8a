/** Displays a node's data as JSON, text or hexadecimal, and edits it with a version check. */
import type { ComponentChild } from 'preact'
import { useState } from 'preact/hooks'
import type { CborView } from '../answers.ts'
import { Buttons } from './action.ts'
import { commandLine } from './command.ts'
import type { Action } from './context.ts'
import { editable, entered, hexDump, indented, type Notation, notationsOf, shownMax, textIfUtf8 } from './data.ts'
import { rollOutText, sentence, size } from './format.ts'
import { html } from './html.ts'
import { fetchQueryJson, neverMs, ServerError, usePolled } from './server.ts'

const names: Readonly<Record<Notation, string>> = { json: 'JSON', text: 'Text', hex: 'Hex' }

interface ValueProps {
  readonly path: string
  /** The zxid of the node's last change. The data is refetched whenever this prop changes. */
  readonly change: string
  /** The configurations whose rollouts a change of the node cancels. */
  readonly rollOuts: readonly string[] | undefined
}

/** A value, and the node's version when it was read. The node may have changed since. */
interface Data extends CborView {
  readonly bytes: Uint8Array
}

async function readData(path: string, response: Response): Promise<Data> {
  const bytes = new Uint8Array(await response.arrayBuffer())
  const version = Number(response.headers.get('X-Version'))
  const cbor = textIfUtf8(bytes) === undefined ? await fetchQueryJson<CborView>('cbor', { path }) : undefined
  return { ...(cbor?.version === version && cbor), bytes, version }
}

export function Value({ path, change, rollOuts }: ValueProps): ComponentChild {
  const { value, error } = usePolled('data', neverMs, { path, change }, (response) => readData(path, response))
  const [chosen, setChosen] = useState<Notation | undefined>(undefined)
  const problem = error && html`<p class="bad">${sentence(error.message)}</p>`
  if (value === undefined) return problem ?? html`<p class="soft">Loading…</p>`
  const { json, isExact, version } = value
  const notations: readonly Notation[] = json === undefined ? notationsOf(value.bytes) : ['json', 'hex']
  const notation = chosen !== undefined && notations.includes(chosen) ? chosen : (notations[0] as Notation)
  const isConverted = json !== undefined && notation === 'json'
  const bytes = isConverted ? new TextEncoder().encode(json) : value.bytes
  // The `cbor` encoding also reads JSON, so CBOR can be edited as JSON unless that loses something.
  const edit = isConverted && isExact !== true ? { bytes: value.bytes, notation: 'hex' as const } : { bytes, notation }
  return html`${problem}<div class="value">
    <div class="bar">
      ${notations.map(
        (each) =>
          html`<button class="quiet" aria-pressed=${each === notation} onClick=${() => setChosen(each)}>
            ${names[each]}
          </button>`,
      )}
      <span class="right soft">${size(value.bytes.length)}${json !== undefined && ' of CBOR'}</span>
      <${Buttons} of=${[editing({ path, version, rollOuts, ...edit })]} />
    </div>
    <${Shown} bytes=${bytes} notation=${notation} />
  </div>`
}

/** Renders a value that the member has already formatted as a string. */
export function Text({ of: text }: { of: string }): ComponentChild {
  const bytes = new TextEncoder().encode(text)
  return html`<div class="value"><${Shown} bytes=${bytes} notation=${notationsOf(bytes)[0]} /></div>`
}

/** Renders a value in one notation. A long value is truncated until the user clicks "Show all". */
function Shown({ bytes, notation }: { bytes: Uint8Array; notation: Notation }): ComponentChild {
  const [isWhole, setWhole] = useState(false)
  const part = isWhole ? bytes : bytes.subarray(0, notation === 'hex' ? shownMax / 16 : shownMax)
  const isCut = part.length < bytes.length
  // Decode leniently, because truncation may split the last UTF-8 character.
  const text = isCut ? new TextDecoder('utf-8', { ignoreBOM: true }).decode(part) : (textIfUtf8(part) ?? '')
  return html`
    ${bytes.length === 0 && html`<pre class="soft">no bytes</pre>`}
    ${notation === 'hex' && bytes.length > 0 && html`<pre class="hex" tabindex="0">${hexDump(part)}</pre>`}
    ${
      notation === 'json' &&
      html`<pre tabindex="0">${indented(text).map((token) => html`<code class=${token.kind}>${token.text}</code>`)}</pre>`
    }
    ${notation === 'text' && bytes.length > 0 && html`<pre tabindex="0">${text}</pre>`}
    ${
      isCut &&
      html`<div class="bar"><button class="quiet" onClick=${() => setWhole(true)}>Show all ${size(bytes.length)}</button></div>`
    }
  `
}

interface Edit extends Pick<ValueProps, 'path' | 'rollOuts'>, Pick<Data, 'bytes' | 'version'> {
  readonly notation: Notation
}

const bytesOfHex = (hex: string): Uint8Array =>
  Uint8Array.from(hex.match(/../g) ?? [], (pair) => Number.parseInt(pair, 16))

/** With `raw`, the action may replace JSON or CBOR with other data. */
function editing(edit: Edit, raw: boolean = false): Action {
  const { path, bytes, version, notation, rollOuts } = edit
  return {
    title: path,
    text: html`Written only if version ${version} is still the latest. <span class="warn">${rollOutText(rollOuts)}</span>`,
    verb: 'Edit',
    choices: ['Cancel', raw ? 'Write anyway' : 'Write value'],
    of: path,
    isDangerous: raw,
    // Formatting a large value is slow, so it waits until the dialog opens.
    get input() {
      return { label: `Value as ${names[notation]}`, initial: editable(bytes, notation) }
    },
    command(input) {
      const value = entered(input, notation, bytes)
      if (value === undefined) return undefined
      const flags = { version, raw }
      // The argument `-` stands for the standard input, which takes any bytes.
      const direct = 'text' in value && value.text !== '-' ? { args: ['set', path, value.text], flags } : undefined
      if (direct !== undefined && commandLine(direct) !== undefined) return direct
      return {
        args: ['set', path, '-'],
        flags,
        input: 'text' in value ? new TextEncoder().encode(value.text) : bytesOfHex(value.hex),
      }
    },
    async run({ input, send }) {
      const value = entered(input, notation, bytes)
      if (value === undefined) throw new Error('enter bytes as pairs of hexadecimal digits, such as 6f 72')
      try {
        await send('set', { path, version, raw, ...value })
        return undefined
      } catch (error) {
        if (!(error instanceof ServerError)) throw error
        if (error.code === 'COORD_BAD_VERSION') throw new Error(conflictText)
        if (error.status !== 422) throw error
        return {
          problem: sentence(error.message),
          consent: 'Its readers expect this format',
          action: editing(edit, true),
        }
      }
    },
  }
}

const conflictText =
  'Another process has changed this value or its rollout, so nothing was written. Copy your text, close this dialog, and review the new value.'

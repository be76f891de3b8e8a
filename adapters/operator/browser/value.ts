/** Displays a node's data as JSON, text or hexadecimal, and edits it with a version check. */
import type { ComponentChild } from 'preact'
import { useEffect, useMemo, useState } from 'preact/hooks'
import { Command, commandLine, Dialog } from './action.ts'
import { usePage } from './context.ts'
import {
  editable,
  entered,
  hexDump,
  indented,
  mayNeedRaw,
  type Notation,
  notationsOf,
  shownMax,
  textIfUtf8,
} from './data.ts'
import { size } from './format.ts'
import { html } from './html.ts'
import { fetchAnswer, change as makeChange, ServerError } from './server.ts'

const names: Readonly<Record<Notation, string>> = { json: 'JSON', text: 'Text', hex: 'Hex' }

interface ValueProps {
  readonly path: string
  /** The zxid of the node's last change. The data is refetched whenever this prop changes. */
  readonly change: string
  /** Called after the editor has written the node. */
  readonly onChange: () => void
}

interface Data {
  readonly bytes: Uint8Array
  /** The node's version when `bytes` was read. The node may have changed since. */
  readonly version: number
}

export function Value({ path, change, onChange }: ValueProps): ComponentChild {
  const { act } = usePage()
  const [data, setData] = useState<Data | undefined>(undefined)
  const [error, setError] = useState<string | undefined>(undefined)
  const [chosen, setChosen] = useState<Notation | undefined>(undefined)
  const [isEditing, setEditing] = useState(false)
  useEffect(() => {
    const controller = new AbortController()
    const read = async (): Promise<void> => {
      try {
        const response = await fetchAnswer('data', { path }, controller.signal)
        const bytes = new Uint8Array(await response.arrayBuffer())
        if (!controller.signal.aborted) setData({ bytes, version: Number(response.headers.get('X-Version')) })
      } catch (reason) {
        if (!controller.signal.aborted) setError((reason as Error).message)
      }
    }
    void read()
    return () => controller.abort()
  }, [path, change])
  if (data === undefined) return html`<p class=${error === undefined ? 'soft' : 'bad'}>${error ?? 'Loading…'}</p>`
  const { bytes, version } = data
  const notations = notationsOf(bytes)
  const notation = chosen !== undefined && notations.includes(chosen) ? chosen : (notations[0] as Notation)
  const edit = act !== undefined && html`<button class="quiet" onClick=${() => setEditing(true)}>Edit</button>`
  return html`<div class="value">
    <div class="bar">
      ${notations.map(
        (each) =>
          html`<button class="quiet" aria-pressed=${each === notation} onClick=${() => setChosen(each)}>
            ${names[each]}
          </button>`,
      )}
      <span class="right soft">${size(bytes.length)}</span>
      ${edit}
    </div>
    <${Shown} bytes=${bytes} notation=${notation} />
    ${
      isEditing &&
      html`<${Editor} ...${{ path, bytes, version, notation, onChange }} onClose=${() => setEditing(false)} />`
    }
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

interface EditorProps extends Data {
  readonly path: string
  readonly notation: Notation
  readonly onChange: () => void
  readonly onClose: () => void
}

function Editor({ path, bytes, version, notation, onChange, onClose }: EditorProps): ComponentChild {
  const [text, setText] = useState(() => editable(bytes, notation))
  // Remember the znode version from when the dialog opened. Saving is conditional on that version, so it cannot
  // overwrite a concurrent change.
  const [read] = useState(version)
  const [error, setError] = useState<string | undefined>(undefined)
  const [isBusy, setBusy] = useState(false)
  const save = async (event: Event): Promise<void> => {
    event.preventDefault()
    setBusy(true)
    try {
      await makeChange('set', { path, version: read, ...entered(text, notation) })
      onChange()
      onClose()
    } catch (reason) {
      const isOutdated = reason instanceof ServerError && reason.code === 'COORD_BAD_VERSION'
      setError(
        isOutdated
          ? 'Another process has changed this value, so nothing was written. Copy your text, close this dialog, and review the new value.'
          : (reason as Error).message,
      )
    }
    setBusy(false)
  }
  const shown = notation === 'hex' ? '…' : text.length > 400 ? `${text.slice(0, 400)}…` : text
  const raw = useMemo(() => (mayNeedRaw(bytes, notation) ? ['--raw'] : []), [bytes, notation])
  return html`<${Dialog} onClose=${onClose}>
    <form onSubmit=${save}>
      <h2 id="dialog-title">${path}</h2>
      <textarea autofocus aria-label=${`Value as ${names[notation]}`} spellcheck=${false} value=${text}
        onInput=${(event: InputEvent) => setText((event.target as HTMLTextAreaElement).value)}></textarea>
      <p class="soft">Written only if version ${read} is still the latest.</p>
      <${Command} line=${commandLine(['set', path, shown, '--version', `${read}`, ...raw])} />
      <div role="status">${error !== undefined && html`<p class="bad">${error}</p>`}</div>
      <div class="buttons">
        <button type="button" onClick=${onClose}>Cancel</button>
        <button class="main" disabled=${isBusy}>Write value</button>
      </div>
    </form>
  <//>`
}

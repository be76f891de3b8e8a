import type { EnsembleMember } from '../../lib/index.ts'
import { setWarningHandler } from '../../lib/index.ts'

interface Warning {
  readonly code: string
  readonly text: string
}

/** Collects the warnings of the process and of these members, until it is disposed. */
export function collectWarnings(coords: readonly { member: EnsembleMember }[] = []): Warning[] & Disposable {
  const warnings: Warning[] = []
  setWarningHandler(({ code, message, detail }) => void warnings.push({ code, text: `${message} ${detail}` }))
  for (const { member } of coords) member.on('warning', (text, code) => warnings.push({ code, text }))
  return Object.defineProperty(warnings, Symbol.dispose, { value: () => setWarningHandler(undefined) }) as never
}

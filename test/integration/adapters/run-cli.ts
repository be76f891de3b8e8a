/** Runs a CLI command in-process, and captures its output. */
import type { CliAdapters } from '../../../adapters/cli/index.ts'
import { run } from '../../../adapters/cli/run.ts'

export interface Said {
  readonly code: number
  readonly out: string
  readonly error: string
  /** Stdout and stderr, interleaved in the order of writing. */
  readonly text: string
}

/**
 * Runs a command line. `isTerminal` simulates a terminal on stdout. Binary output is decoded as one character per byte.
 */
export async function runCli(
  words: readonly string[],
  environment: NodeJS.ProcessEnv,
  isTerminal = true,
  custom: { readonly adapters?: CliAdapters; readonly program?: readonly string[] } = {},
): Promise<Said> {
  const texts = { out: '', error: '', text: '' }
  const to = (stream: 'out' | 'error') => (data: string | Uint8Array) => {
    const text = typeof data === 'string' ? data : Buffer.from(data).toString('latin1')
    texts[stream] += text
    texts.text += text
  }
  return {
    code: await run(words, environment, { out: to('out'), error: to('error'), isTerminal, ...custom }),
    ...texts,
  }
}

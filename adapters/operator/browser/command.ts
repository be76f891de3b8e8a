/** Builds the CLI command lines that the page shows. */

type Flag = string | number | boolean | readonly string[] | undefined

export interface Command {
  readonly args: readonly string[]
  /** A flag is omitted if it is undefined or false, and repeated if it is an array. */
  readonly flags?: Readonly<Record<string, Flag>>
  /** The bytes to pipe into the command. */
  readonly input?: Uint8Array
}

/** Linux limits a shell's command to 128 KiB, and a character can take three bytes. */
const lengthMax = 40_000

/** Quotes an argument for a POSIX shell, if it contains special characters. */
const quoted = (text: string): string =>
  /^[\w@%+:,./-][\w@%+=:,./-]*$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`

const isLikeFlag = (text: string): boolean => text.startsWith('-')

function wordsOf(name: string, flag: Flag): readonly string[] {
  if (flag === undefined || typeof flag === 'boolean') return flag === true ? [`--${name}`] : []
  const values = typeof flag === 'object' ? flag : [`${flag}`]
  return values.flatMap((value) => (isLikeFlag(value) ? [`--${name}=${value}`] : [`--${name}`, value]))
}

/** Writes any bytes with the `printf` of a POSIX shell, which has octal but no hexadecimal escapes. */
function printing(bytes: Uint8Array): string {
  const escaped = Array.from(bytes, (byte) => {
    const character = String.fromCharCode(byte)
    return /[\w ,.:{}[\]"]/.test(character) ? character : `\\${byte.toString(8).padStart(3, '0')}`
  })
  return `printf '${escaped.join('')}' | `
}

/** Returns undefined if the line would not arrive intact: it is too long, or a terminal would interpret a character. */
export function commandLine({ args, flags = {}, input }: Command): string | undefined {
  if (input !== undefined && input.length > lengthMax) return undefined
  const end = args.some(isLikeFlag) ? args.findIndex(isLikeFlag) : args.length
  const words = [
    ...args.slice(0, end),
    ...Object.entries(flags).flatMap(([name, flag]) => wordsOf(name, flag)),
    ...(end < args.length ? ['--', ...args.slice(end)] : []),
  ]
  const line = `${input === undefined ? '' : printing(input)}npx --no embedded-coord ${words.map(quoted).join(' ')}`
  return line.length > lengthMax || /[^\P{Cc}\n]|\p{Cs}/u.test(line) ? undefined : line
}

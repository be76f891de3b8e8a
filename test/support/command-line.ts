/** Command-line parsing for the contributor scripts. */
import { readFileSync } from 'node:fs'
import { type ParseArgsConfig, parseArgs } from 'node:util'

type Options = NonNullable<ParseArgsConfig['options']>
type Values<O extends Options> = ReturnType<typeof parseArgs<{ options: O }>>['values']

/** Returns the header comment of a script. */
export function usageOf(file: string): string {
  const [comment = ''] = readFileSync(file, 'utf8').split(' */\n', 1)
  return comment.replace('/**\n', '').replaceAll(/^ \* ?/gm, '')
}

/** Parses the command line. With `--help` or an unknown option, prints the header comment of `file` and exits. */
export function commandLineOf<const O extends Options>(
  file: string,
  options: O,
  allowPositionals = true,
): { values: Values<O>; positionals: string[] } {
  const usage = usageOf(file)
  try {
    const { values, positionals } = parseArgs({
      allowPositionals,
      options: { ...options, help: { type: 'boolean' } } as Options,
    })
    if (values['help'] !== true) return { values: values as Values<O>, positionals }
    console.log(usage)
    process.exit(0)
  } catch (error) {
    console.error(`${(error as Error).message}\n\n${usage}`)
    process.exit(2)
  }
}

/** Like `commandLineOf`, for commands without positional arguments. */
export const optionsOf = <const O extends Options>(file: string, options: O): Values<O> =>
  commandLineOf(file, options, false).values

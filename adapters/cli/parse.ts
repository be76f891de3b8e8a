/** Parses a command line, and rejects every argument and flag that the command's declaration does not accept. */
import { parseArgs } from 'node:util'
import { maxOf } from '../../lib/base/arrays.ts'
import { didYouMean } from '../../lib/operator/suggestions.ts'
import { type CommandInfo, type Flags, type Form, flagsOf, type Invocation, type Options } from './command.ts'
import { UsageError } from './exits.ts'
import { commonOptions, usageOf } from './help.ts'

export type Parsed = Pick<Invocation, 'args' | 'flags' | 'rest'>

/**
 * Parses the words after the command name into arguments and flags. Accepts the flags of every usage form of the
 * command; `validate` later checks them against the matching form.
 */
export function parse(info: CommandInfo, words: readonly string[]): Parsed {
  const end = info.forms.some(({ program }) => program !== undefined) ? words.indexOf('--') : -1
  const declared: Options = { ...commonOptions, ...flagsOf(info) }
  const options = Object.entries(declared).map(
    ([name, option]) => [name, { ...option, type: option.value === undefined ? 'boolean' : 'string' }] as const,
  )
  const args = end === -1 ? [...words] : words.slice(0, end)
  const config = { args, options: Object.fromEntries(options), allowPositionals: true }
  const seen = new Map<string, string | undefined>()
  for (const token of parseArgs({ ...config, strict: false, tokens: true }).tokens) {
    if (token.kind !== 'option') continue
    const { name, rawName, value } = token
    if (!Object.hasOwn(declared, name)) throw new UsageError(unknownFlag(rawName, declared))
    // Reject conflicting repeats of a flag, because `parseArgs` would silently keep the last value.
    if (seen.has(name) && seen.get(name) !== value && declared[name]?.multiple !== true)
      throw new UsageError(`--${name} is given twice, with different values`)
    seen.set(name, value)
  }
  try {
    const { values, positionals } = parseArgs(config)
    return { args: positionals, flags: values as Flags, rest: end === -1 ? [] : words.slice(end + 1) }
  } catch (error) {
    throw new UsageError((error as Error).message)
  }
}

function unknownFlag(typed: string, declared: Options): string {
  const flags = Object.keys(declared).map((name) => `--${name}`)
  const advice = typed.startsWith('--') ? didYouMean(typed, flags) : '; put -- before an argument that starts with -'
  return `unknown option ${typed}${advice}`
}

/** Throws a `UsageError` unless the command line matches one of the command's usage variants. */
export function validate(name: string, { forms }: CommandInfo, { args, flags, rest }: Parsed): void {
  const usageError = (problem: string, shown: readonly Form[]): UsageError => {
    const lines = shown.map((form) => `embedded-coord ${usageOf(name, form)}`)
    return new UsageError(`${problem}\nusage: ${lines.join('\n       ')}`)
  }
  // A word that matches a subcommand is never treated as a parameter. For example, `jobs mails cancel` is the `cancel`
  // subcommand with a missing id, not a request to show the job "cancel".
  const selected = forms.filter((form) => form.args.some((argument, index) => argument === args[index]))
  const candidates = selected.length > 0 ? selected : forms.filter((form) => !hasSubcommand(form))
  const form = candidates.find((candidate) => args.length <= candidate.args.length || isOpenEnded(candidate))
  if (form === undefined) {
    const unknown = selected.length > 0 ? undefined : unknownSubcommand(forms, args)
    if (unknown !== undefined) throw usageError(unknown, forms)
    const accepted = maxOf(candidates.map((candidate) => candidate.args.length))
    throw usageError(`unexpected argument ${JSON.stringify(args[accepted])}`, candidates)
  }
  for (const [index, argument] of form.args.entries()) {
    if (typeof argument === 'string') continue
    const value = args[index]
    if (value === undefined && argument.isOptional !== true) throw usageError(`missing ${argument.name}`, [form])
    if (value !== undefined && argument.choices?.includes(value) === false)
      throw usageError(`invalid ${argument.name} ${JSON.stringify(value)}`, [form])
  }
  if (form.program !== undefined && rest.length === 0) throw usageError(`missing ${form.program} after --`, [form])
  const stray = Object.keys(flags).find((flag) => !Object.hasOwn(commonOptions, flag) && !accepts(form, flag))
  if (stray !== undefined) {
    const applicable = forms.filter((other) => accepts(other, stray))
    throw usageError(`--${stray} does not apply to \`${usageOf(name, form)}\``, applicable)
  }
}

const hasSubcommand = ({ args }: Form): boolean => args.some((argument) => typeof argument === 'string')

const isOpenEnded = ({ args }: Form): boolean =>
  args.some((argument) => typeof argument !== 'string' && argument.isRepeated)

const accepts = ({ flags = {} }: Form, flag: string): boolean => Object.hasOwn(flags, flag)

/**
 * Returns an "unknown subcommand" message with a spelling suggestion, or undefined if the command has no subcommands or
 * none was typed.
 */
function unknownSubcommand(forms: readonly Form[], args: readonly string[]): string | undefined {
  const position = forms.find(hasSubcommand)?.args.findIndex((argument) => typeof argument === 'string')
  const typed = position === undefined ? undefined : args[position]
  // A number is a parameter, as in `voters 3`.
  if (typed === undefined || /^\d+$/.test(typed)) return undefined
  const known = forms.flatMap((form) => form.args.filter((argument) => typeof argument === 'string'))
  return `unknown subcommand ${JSON.stringify(typed)}${didYouMean(typed, known)}`
}

/** Generates usage lines and help from the command declarations. */
import { type Argument, type CommandInfo, type Commands, type Form, flagsOf, type Options } from './command.ts'
import { details } from './help-details.ts'

/** The column at which help text wraps, chosen to fit narrow terminals. */
const width = 60

export const commonOptions: Options = {
  peers: {
    value: 'ws://a:7400,ws://b:7400',
    help: 'the members to connect to. Defaults to COORD_PEERS, then PEERS, then port 7400 on this machine. The secret is read from COORD_SECRET, or from the file named by COORD_SECRET_FILE',
  },
  share: {
    value: 'DIR',
    help: 'the directory of a shared member on this host. Default: COORD_DIR, or the current directory if it contains a shared member',
  },
  url: {
    value: 'wss://a/coord,wss://b/coord',
    help: 'the client endpoints for data and lock commands. To authenticate, set COORD_TOKEN to a token or COORD_TOKEN_FILE to a token file',
  },
  ca: { value: 'FILE', help: 'the CA certificates for verifying the members, or the server of --url' },
  cert: { value: 'FILE', help: 'the client certificate, if the members or the server of --url require one' },
  key: { value: 'FILE', help: 'the private key of the client certificate' },
  timeout: { value: 'SECONDS', help: 'how long to wait for each member to respond. Default: 3' },
  json: {
    help: 'prints JSON: one object, or one line for each event. The type JsonOutput in embedded-coord/adapters/cli describes the fields',
  },
  help: { short: 'h', help: 'explains the command' },
}

/** The commands listed in the short help, each with a one-line description. */
const commonCommands: readonly (readonly [name: string, description: string])[] = [
  ['status', 'show the leader and the members'],
  ['why', 'explain what is wrong with a member'],
  ['who', 'show the holders of locks'],
  ['jobs', 'list the job queues'],
  ['tree', 'print the nodes and their values'],
]

const headLines = (): readonly string[] => [
  'embedded-coord COMMAND',
  ...wrapped('inspects and changes a running ensemble and its data', 2),
]

/** Returns the short help, which is printed when the CLI is run without arguments. */
export function overview(): string {
  return [
    ...headLines(),
    '',
    'Common commands:',
    ...commonCommands.map(([name, description]) => `  ${name.padEnd(8)}${description}`),
    '',
    'Connect with --peers ws://HOST:7400, --share DIR or',
    '--url wss://HOST/coord.',
    '',
    'embedded-coord help            lists all commands',
    'embedded-coord COMMAND --help  explains a command',
  ].join('\n')
}

function placeholderOf(argument: Argument): string {
  if (typeof argument === 'string') return argument
  const text = `${argument.choices?.join('|') ?? argument.name}${argument.isRepeated === true ? '...' : ''}`
  return argument.isOptional === true ? `[${text}]` : text
}

/** Formats the usage line for one variant of a command, for example `jobs NAME cancel ID`. */
export function usageOf(name: string, { args, program }: Form): string {
  return [name, ...args.map(placeholderOf), ...(program === undefined ? [] : ['--', program])].join(' ')
}

export function helpOf(name: string, info: CommandInfo): string {
  const forms = info.forms.flatMap((form) => {
    const flags = Object.keys(form.flags ?? {}).map((flag) => `--${flag}`)
    const applicable = info.forms.length > 1 && flags.length > 0 ? wrapped(`options: ${flags.join(' ')}`, 2) : []
    return [`embedded-coord ${usageOf(name, form)}`, ...wrapped(form.summary, 2), ...applicable]
  })
  const paragraphs = (details[name] ?? []).flatMap((text) => ['', ...wrapped(text, 0)])
  const options = optionLines(flagsOf(info))
  return [
    ...forms,
    ...paragraphs,
    ...(options.length === 0 ? [] : ['', 'Options:', ...options]),
    '',
    ...commonLines(),
  ].join('\n')
}

export function generalHelp(commands: Commands): string {
  const lines = Object.entries(commands).flatMap(([name, { forms }]) =>
    forms.flatMap((form) => [`  ${usageOf(name, form)}`, ...wrapped(form.summary, 6)]),
  )
  const more = ['  COMMAND --help', ...wrapped('explains a command and its options', 6), '  --version', '']
  return [...headLines(), '', ...lines, ...more, ...commonLines()].join('\n')
}

const commonLines = (): readonly string[] => ['Options of all commands:', ...optionLines(commonOptions)]

function optionLines(options: Options): readonly string[] {
  return Object.entries(options).flatMap(([name, { short, value, help }]) => [
    `  ${short === undefined ? '' : `-${short}, `}--${name}${value === undefined ? '' : ` ${value}`}`,
    ...wrapped(help, 6),
  ])
}

function wrapped(text: string, indent: number): readonly string[] {
  const lines: string[] = []
  for (const word of text.split(' ')) {
    const longer = `${lines.at(-1)} ${word}`
    if (lines.length > 0 && indent + longer.length <= width) lines[lines.length - 1] = longer
    else lines.push(word)
  }
  return lines.map((line) => ' '.repeat(indent) + line)
}

/** Argument validation, help, completion and time flags. None of these tests needs a member. */
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { type Form, flagsOf } from '../../../../adapters/cli/command.ts'
import { commands } from '../../../../adapters/cli/commands.ts'
import { Ensemble } from '../../../../adapters/cli/ensemble.ts'
import { UsageError } from '../../../../adapters/cli/exits.ts'
import { usageOf } from '../../../../adapters/cli/help.ts'
import { details } from '../../../../adapters/cli/help-details.ts'
import { parse, validate } from '../../../../adapters/cli/parse.ts'
import { timeIn } from '../../../../adapters/cli/times.ts'
import { runCli } from '../run-cli.ts'

function check(name: string, ...words: readonly string[]): void {
  const info = commands[name]
  assert.ok(info, name)
  validate(name, info, parse(info, words))
}

const exampleOf = ({ args }: Form): readonly string[] =>
  args.map((argument) => (typeof argument === 'string' ? argument : (argument.choices?.[0] ?? 'x')))

const programOf = ({ program }: Form): readonly string[] => (program === undefined ? [] : ['--', 'true'])

describe('command line validation', () => {
  it('accepts the flags of each subcommand, and rejects flags that belong to a different subcommand', () => {
    for (const [name, info] of Object.entries(commands))
      for (const form of info.forms)
        for (const [flag, { value }] of Object.entries(flagsOf(info))) {
          const words = [...exampleOf(form), `--${flag}${value === undefined ? '' : '=1'}`, ...programOf(form)]
          if (form.flags?.[flag] === undefined) assert.throws(() => check(name, ...words), /does not apply/)
          else check(name, ...words)
        }
  })

  it('rejects a surplus positional argument for every command except `can-stop`, which takes any number', () => {
    for (const [name, { forms }] of Object.entries(commands)) {
      if (name === 'can-stop') continue
      const [longest] = forms.toSorted((a, b) => b.args.length - a.args.length) as [Form]
      assert.throws(() => check(name, ...exampleOf(longest), 'extra', ...programOf(longest)), UsageError, name)
    }
  })

  for (const [line, message] of [
    ['jobs mails pause 7', /^unexpected argument "7"\nusage: embedded-coord jobs NAME pause$/],
    ['workers /crawl cancel', /^missing TASK\nusage: embedded-coord workers PATH cancel TASK$/],
    ['jobs mails cancle 7', /^unknown subcommand "cancle"; did you mean "cancel"\?\nusage: /],
    ['jobs mails retry --from 3', /^--from does not apply to `jobs NAME retry`/],
    ['jobs mails retry --error a --error b', /^--error is given twice/],
    ['jobs mails retry --untill 1h', /^unknown option --untill; did you mean "--until"\?/],
    ['schedules report stop', /^unknown subcommand "stop"\nusage: /],
    ['set /limit -5', /put -- before/],
    ['lock /deploy', /^missing COMMAND after --/],
    ['lock /deploy ./deploy.sh', /^unexpected argument "\.\/deploy\.sh"/],
    ['completion csh', /^invalid SHELL "csh"\nusage: embedded-coord completion bash\|zsh\|fish$/],
  ] as const)
    it(`explains what is wrong with "${line}"`, () => {
      const [name = '', ...words] = line.split(' ')
      assert.throws(() => check(name, ...words), { message })
    })

  it('accepts repeatable flags, and arguments after --', () => {
    const [importInfo, setInfo] = [commands['import'], commands['set']]
    assert.ok(importInfo && setInfo)
    assert.deepEqual(parse(importInfo, ['zk://a/b', '--auth', 'a:1', '--auth', 'b:2']).flags['auth'], ['a:1', 'b:2'])
    assert.deepEqual(parse(setInfo, ['/limit', '--', '-5']).args, ['/limit', '-5'])
  })

  it('exits with a usage error if --version is followed by a command', async () => {
    const { code, out } = await runCli(['--version', '3', 'set', '/limit', '1'], {})
    assert.deepEqual([code, out], [64, ''])
  })

  it('rejects connection flags that would have no effect', () => {
    assert.throws(() => new Ensemble({ peers: '' }, {}), /--peers is empty/)
    assert.throws(() => new Ensemble({ url: 'wss://127.0.0.1:1/coord', cert: 'tls.crt' }, {}), /--cert and --key/)
  })
})

describe('CLI help', () => {
  it('prints a short overview when the CLI is run without arguments', async () => {
    const { code, out } = await runCli([], {})
    const listed = [...out.matchAll(/^ {2}([a-z]+) {2}/gm)].map(([, name = '']) => name)
    assert.deepEqual([code, listed.length, listed.every((name) => name in commands)], [0, 5, true])
    assert.ok(out.split('\n').length <= 20, out)
    assert.match(out, /--help/)
  })

  it('lists the usage of every command and subcommand with --help', async () => {
    const lines = (await runCli(['--help'], {})).out.split('\n')
    for (const [name, { forms }] of Object.entries(commands))
      for (const form of forms) assert.ok(lines.includes(`  ${usageOf(name, form)}`), usageOf(name, form))
  })

  it("prints a command's limits and rare cases with --help", async () => {
    for (const [name, paragraphs] of Object.entries(details)) {
      const text = (await runCli([name, '--help'], {})).out.replaceAll('\n', ' ')
      for (const paragraph of paragraphs) assert.ok(text.includes(paragraph), `${name}: ${paragraph}`)
    }
  })

  it('suggests the closest command when a command name is misspelled', async () => {
    const { code, error } = await runCli(['stauts'], {})
    assert.equal(code, 64)
    assert.match(error, /unknown command "stauts"; did you mean "status"\?/)
  })

  it('includes the connection flags in a suggested command', () => {
    const line = new Ensemble({ share: '/var/lib/my app' }, {}).commandLine('jobs', 'mails', 'resume')
    assert.equal(line, "embedded-coord jobs mails resume --share '/var/lib/my app'")
  })
})

describe('shell completion', () => {
  it('completes commands, subcommands and flags in bash', async function () {
    if (process.platform === 'win32') this.skip()
    const { out: script } = await runCli(['completion', 'bash'], {})
    const complete = (line: string): string => {
      const call = `${script}\nCOMP_LINE=$1 COMP_POINT=\${#1}; _embedded_coord; echo "\${COMPREPLY[*]}"`
      return execFileSync('bash', ['-c', call, 'bash', `embedded-coord ${line}`], { encoding: 'utf8' }).trim()
    }
    assert.equal(complete('s'), 'status sessions set schedules services snapshot')
    assert.equal(complete('jobs mails '), 'retry cancel send pause resume limit')
    assert.equal(complete('--peers ws://a:7400 jobs --json mails re'), 'retry resume')
    assert.equal(complete('jobs mails retry --un'), '--until')
    assert.equal(complete('completion '), 'bash zsh fish')
    assert.equal(complete('jobs '), '')
  })

  it('includes every subcommand and flag in the zsh and fish completion scripts', async () => {
    for (const shell of ['zsh', 'fish']) {
      const { out } = await runCli(['completion', shell], {})
      for (const info of Object.values(commands)) {
        const subcommands = info.forms.flatMap(({ args }) => args.filter((argument) => typeof argument === 'string'))
        for (const word of [...subcommands, ...Object.keys(flagsOf(info))]) assert.ok(out.includes(word), word)
      }
    }
  })
})

describe('CLI time flag parsing', () => {
  for (const [value, start, end] of [
    ['2026-12-24', '2026-12-24T00:00:00.000Z', '2026-12-24T23:59:59.999Z'],
    ['2026-12-24T10:30Z', '2026-12-24T10:30:00.000Z', '2026-12-24T10:30:59.999Z'],
    ['2026-12-24T10:30+01:00', '2026-12-24T09:30:00.000Z', '2026-12-24T09:30:59.999Z'],
    ['2026-12-24 10:30:07Z', '2026-12-24T10:30:07.000Z', '2026-12-24T10:30:07.999Z'],
    ['2026-12-24T10:30:07.000Z', '2026-12-24T10:30:07.000Z', '2026-12-24T10:30:07.000Z'],
  ] as const)
    it(`parses ${value} as the period from ${start} to ${end}`, () => {
      assert.deepEqual([timeIn('since', value), timeIn('until', value, 'end')], [Date.parse(start), Date.parse(end)])
    })

  it('rejects dates that do not exist', () => {
    for (const value of ['2026-02-30', '2026-13-01', '2026-12', '24.12.2026', ''])
      assert.throws(() => timeIn('until', value, 'end'), UsageError, value)
  })
})

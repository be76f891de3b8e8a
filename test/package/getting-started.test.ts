/**
 * Follows docs/getting-started.md with the page's own programs and commands, and compares the results with its output
 * blocks. tarball/git-install.test.ts tests the installation in step 1.
 */
import assert from 'node:assert/strict'
import { type ChildProcess, spawn } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { until } from '../integration/sockets/fixture.ts'
import { textOf } from '../repo/docs/pages.ts'
import { EmptyFolder } from '../repo/docs/pasted.ts'
import { ended, withFreePorts } from '../repo/docs/together.ts'
import { built } from '../support/bundle.ts'
import { Children, kill, outputOf, stop } from '../support/children.ts'

const waitMs = 60_000

/** Masks what differs between runs: member names (because any member may be the leader), numbers and column widths. */
const masked = (line: string): string =>
  line
    .replaceAll(/\b(?:one|two|three)\b/g, 'NAME')
    .replaceAll(/\d+/g, '0')
    .replaceAll(/ +/g, ' ')

/** Whether each documented line begins a separate line of the output. On a busy machine, `status` appends notes. */
function includesLines(output: string, documented: string): boolean {
  const lines = output.split('\n').map(masked)
  return documented.split('\n').every((line) => {
    const index = lines.findIndex((candidate) => candidate.startsWith(masked(line)))
    return index >= 0 && lines.splice(index, 1).length === 1
  })
}

describe('the tutorial in docs/getting-started.md', () => {
  let empty: EmptyFolder
  let folder = ''
  let page = ''

  /** Returns a code block of a numbered step, by its language and its position among that language's blocks. */
  function block(step: number, language: 'js' | 'sh' | 'text', index = 0): string {
    const [, section = ''] = new RegExp(`^## ${step}\\. (.*?)^## `, 'ms').exec(page) ?? []
    const blocks = [...section.matchAll(new RegExp(`^\`\`\`${language}\\n(.*?)\\n\`\`\`$`, 'gms'))]
    return blocks[index]?.[1] ?? assert.fail(`step ${step} has no ${language} block ${index}`)
  }

  const node = (command: string): ChildProcess => spawn(process.execPath, command.split(' ').slice(1), { cwd: folder })

  /** Runs the CLI command of a step until it prints the step's documented output, and returns the output. */
  async function cli(step: number, index = 0): Promise<string> {
    const [, COORD_PEERS] = /^export COORD_PEERS=(.+)$/m.exec(block(5, 'sh')) ?? []
    const [, words = ''] = /^npx --no embedded-coord (.+)$/m.exec(block(step, 'sh', index)) ?? []
    const args = [await built('adapters/cli/main.ts'), ...words.split(' ')]
    const expected = block(step, 'text', index)
    let output = ''
    const prints = async (): Promise<boolean> => {
      ;({ output } = await ended(spawn(process.execPath, args, { cwd: folder, env: { ...process.env, COORD_PEERS } })))
      return includesLines(output, expected)
    }
    await until(words, prints, waitMs).catch(() => assert.equal(output, expected))
    return output
  }

  before(async () => {
    page = (await withFreePorts(textOf('docs/getting-started.md'), 3)).code
    empty = await EmptyFolder.withPackage()
    folder = dirname(empty.paste('coord-tutorial', ''))
  })

  after(() => empty[Symbol.dispose]())

  for (const [step, file] of [
    [2, 'hello.mjs'],
    [3, 'watch.mjs'],
  ] as const)
    it(`shows the output that ${file} actually prints`, async () => {
      writeFileSync(join(folder, file), block(step, 'js'))
      assert.deepEqual(await ended(node(block(step, 'sh'))), { code: 0, output: `${block(step, 'text')}\n` })
    })

  it('works as documented in its replication, failover and persistence steps', async () => {
    await using children = new Children()
    const services = new Map<string, { readonly child: ChildProcess; readonly output: () => string }>()
    const allPrint = async (text: string): Promise<void> => {
      for (const [name, { output }] of services)
        await until(text, () => includesLines(output(), text), waitMs).catch(() => assert.fail(`${name}: ${output()}`))
    }
    const restartAll = async (): Promise<void> => {
      await Promise.all([...services.values()].map(({ child }) => stop(child, 'SIGINT')))
      for (const command of block(4, 'sh').split('\n')) {
        const child = children.add(node(command))
        services.set(command.split(' ')[2] ?? '', { child, output: outputOf(child) })
      }
      await allPrint(block(4, 'text'))
    }

    writeFileSync(join(folder, 'service.mjs'), block(4, 'js'))
    await restartAll()
    const [, leader = ''] = /^(\w+) +leader /m.exec(await cli(5)) ?? []
    await cli(5, 1)
    await allPrint(block(5, 'text', 2))

    await kill(services.get(leader)?.child ?? assert.fail(`unknown leader: ${leader}`), 'SIGINT')
    services.delete(leader)
    await cli(6)
    await cli(6, 1)
    await allPrint(block(6, 'text', 2))

    await restartAll()
    await allPrint(block(7, 'text'))
  })
})

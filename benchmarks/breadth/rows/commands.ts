/** The CLI, on a shared member. Its peer starts the CLI for one `get`, and does the work with the library's calls. */
import { join } from 'node:path'
import type { Client } from 'embedded-coord'
import { descendantsOf, jobIdOf, ourBacklog, plant } from '../fixtures.ts'
import { check, counted, lanes, Tally } from '../load.ts'
import { shareIn } from '../member.ts'
import { type Heading, type Row, row, type Side } from '../row.ts'
import { coldRounds } from '../tools.ts'

const program = 'node_modules/embedded-coord/dist/adapters/cli/main.js'

interface Setting {
  readonly client: Client<unknown>
  readonly cli: (...args: readonly string[]) => Promise<string>
  readonly backup: string
}

interface Command {
  readonly input: string
  readonly prepare?: (setting: Setting) => Promise<unknown>
  readonly before?: (setting: Setting, round: number) => Promise<unknown>
  /** Resolves with whether the output is right. */
  readonly run: (setting: Setting, round: number) => Promise<boolean>
  /** Does the same work without the CLI. */
  readonly raw: (setting: Setting, round: number) => Promise<unknown>
  /** Resolves with whether either side has had its effect. */
  readonly isDone?: (setting: Setting, round: number) => Promise<boolean>
}

const command = (name: string, raw: string, sizes: Heading['sizes'], commandOf: (size: number) => Command): Row =>
  row({ name, via: 'share', vias: ['share'], peer: `CLI get, and ${raw}`, isPeerOurs: true, sizes }, (size) => {
    const { input, prepare, before, run, raw, isDone } = commandOf(size)
    const sideOf =
      (perform: Command['run']): Side =>
      async ({ client, folder, node, measure }) => {
        const cli: Setting['cli'] = (...args) => node(program, ...args, '--share', shareIn(folder), '--timeout', '60')
        const setting = { client: await client(), cli, backup: join(folder, 'backup') }
        await setting.client.create('/one', 1)
        await prepare?.(setting)
        return measure(1, async (round) => check(await perform(setting, round), `the output of ${name}`), {
          before: before && ((round) => before(setting, round)),
          after: isDone && (async (round) => check(await isDone(setting, round), `the effect of ${name}`)),
          ...coldRounds,
        })
      }
    return {
      input,
      ours: sideOf(run),
      theirs: sideOf(
        async (setting, round) => (await Promise.all([setting.cli('get', '/one'), raw(setting, round)]))[0] === '1',
      ),
    }
  })

const linesIn = (output: string): number => output.split('\n').length - 1

/** Reads every node of the planted tree, a parent at a time. */
async function readAll({ client }: Setting): Promise<void> {
  const { children } = await client.getChildren('/t')
  await lanes(children.length, 8, async (index) => {
    const parent = `/t/${children[index]}`
    const { children: names } = await client.getChildren(parent)
    await client.multiRead(names.map((name) => ({ type: 'getData', path: `${parent}/${name}` }) as const))
  })
}

const treeSizes = [5000, 100] as const

const reading = (name: string, words: readonly string[], isRight: (output: string, nodes: number) => boolean): Row =>
  command(name, 'multiRead', treeSizes, (size) => ({
    input: `${words.join(' ')} of ${counted(size)} nodes`,
    prepare: ({ client }) => plant(client, '/t', size),
    run: async ({ cli }) => isRight(await cli(...words, '/t'), descendantsOf(size)),
    raw: readAll,
  }))

export const commandRows: readonly Row[] = [
  command('cli-status', 'nothing else', [0, 10_000], (size) => ({
    input: `status, beside ${counted(size)} nodes`,
    prepare: ({ client }) => plant(client, '/t', size),
    run: async ({ cli }) => (await cli('status')).includes('leader'),
    raw: async () => {},
  })),
  reading('cli-tree', ['tree'], (output, nodes) => linesIn(output) === nodes + 1),
  reading('cli-ls', ['ls', '-R'], (output, nodes) => linesIn(output) === nodes),
  reading('cli-du', ['du'], (output, nodes) => output.includes(`in ${nodes + 1} nodes`)),
  command('cli-rm', 'a recursive delete', treeSizes, (size) => ({
    input: `rm -R of ${counted(size)} nodes`,
    before: ({ client }) => plant(client, '/t', size),
    run: async ({ cli }) => (await cli('rm', '-R', '/t')).includes(`${descendantsOf(size) + 1}`),
    raw: ({ client }) => client.delete('/t', { recursive: true }),
    isDone: async ({ client }) => (await client.exists('/t')) === undefined,
  })),
  command('cli-import', 'multi', treeSizes, (size) => ({
    input: `import of ${counted(size)} nodes from a backup`,
    prepare: ({ client, cli, backup }) => plant(client, '/t', size).then(() => cli('snapshot', backup)),
    run: async ({ cli, backup }, round) =>
      (await cli('import', backup, '/t', `/copy${round}`)).includes(`${descendantsOf(size) + 1} created`),
    raw: ({ client }, round) => plant(client, `/copy${round}`, size),
    isDone: async ({ client }, round) => (await client.getAllChildrenNumber(`/copy${round}`)) === descendantsOf(size),
  })),
  command('cli-keys', 'keys()', [10_000, 100], (size) => ({
    input: `keys of a store with ${counted(size)} keys`,
    prepare: ({ client }) => lanes(size, 500, (at) => client.keyValue('s').set(`k${at}`, at)),
    run: async ({ cli }) => linesIn(await cli('keys', 's')) === size + 1,
    raw: ({ client }) => client.keyValue('s').keys(),
  })),
  command('cli-jobs', 'counts() and list()', [10_000, 100], (size) => ({
    input: `jobs NAME with ${counted(size)} waiting jobs`,
    prepare: ({ client }) => ourBacklog(client, size),
    run: async ({ cli }) => (await cli('jobs', 'q')).includes(`${size}`),
    raw: ({ client }) => Promise.all([client.jobs('q').counts(), client.jobs('q').list('waiting')]),
  })),
  command('cli-retry', 'job.retry()', [500, 10], (size) => ({
    input: `jobs NAME retry of ${size} failed jobs`,
    async before({ client }, round) {
      const failed = new Tally()
      const fail = (): Promise<never> => Promise.reject(new Error('down'))
      const worker = await client.jobs(`q${round}`).work(fail, { attempts: 1, capacity: 100 })
      worker.on('failed', failed.add)
      await Promise.all([failed.until(size), ourBacklog(client, size, `q${round}`)])
      await worker.close()
    },
    run: async ({ cli }, round) => (await cli('jobs', `q${round}`, 'retry')).includes(`${size}`),
    raw: ({ client }, round) => lanes(size, 100, (at) => client.jobs(`q${round}`).job(jobIdOf(at)).retry()),
    isDone: async ({ client }, round) => (await client.jobs(`q${round}`).counts()).waiting === size,
  })),
]

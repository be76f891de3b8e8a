/**
 * `npm run build && npx tsx benchmarks/subtrees/run.ts [NODES…]` measures `import FILE` and `du`: their time and peak
 * memory, and the longest block of the member's event loop. `WIDTH` is the number of leaves per parent.
 */
import assert from 'node:assert/strict'
import { execFile, fork } from 'node:child_process'
import { once } from 'node:events'
import { promisify } from 'node:util'
import { TempFolder } from '../../test/support/temp-folder.ts'

interface Member extends AsyncDisposable {
  readonly address: string
  request(message: object): Promise<object>
}

const sizes = process.argv.length > 2 ? process.argv.slice(2).map(Number) : [100_000, 1_000_000]
const width = Number(process.env['WIDTH'] ?? 1000)
const reportUsage = 'data:text/javascript,process.on("exit",()=>console.log(JSON.stringify(process.resourceUsage())))'

async function startMember(...args: string[]): Promise<Member> {
  const child = fork(new URL('member.mjs', import.meta.url), args, { execArgv: [] })
  const [address] = (await once(child, 'message')) as [string]
  return {
    address,
    async request(message) {
      child.send(message)
      return (await once(child, 'message'))[0] as object
    },
    async [Symbol.asyncDispose]() {
      child.disconnect()
      await once(child, 'exit')
    },
  }
}

/** Runs a command, and checks that the field `counted` of its result covers all nodes. */
async function measure(member: Member, nodes: number, counted: string, ...words: string[]): Promise<object> {
  await member.request({ type: 'measure' })
  const start = performance.now()
  const args = ['--import', reportUsage, 'dist/adapters/cli/main.js', ...words, '--json', '--peers', member.address]
  const { stdout } = await promisify(execFile)(process.execPath, args)
  const [result = '', usage = ''] = stdout.split('\n')
  assert.equal(JSON.parse(result)[counted], 1 + Math.ceil(nodes / width) + nodes)
  const { userCPUTime, systemCPUTime, maxRSS } = JSON.parse(usage) as NodeJS.ResourceUsage
  return {
    ms: Math.round(performance.now() - start),
    cliCpuMs: Math.round((userCPUTime + systemCPUTime) / 1000),
    cliMiB: Math.round(maxRSS / 1024),
    ...(await member.request({ type: 'measure' })),
  }
}

for (const nodes of sizes) {
  using folder = new TempFolder()
  const file = folder.at('backup')
  const rows: Record<string, object> = {}
  {
    await using source = await startMember(folder.at('source'))
    await source.request({ type: 'backUp', nodes, width, file })
    rows['ordinary writes'] = await source.request({ type: 'measure' })
  }
  {
    await using restored = await startMember(folder.at('restored'), file)
    rows['after restoreFrom'] = await restored.request({ type: 'measure' })
  }
  await using target = await startMember(folder.at('target'))
  rows['import'] = await measure(target, nodes, 'created', 'import', file, '/data')
  rows['du'] = await measure(target, nodes, 'nodes', 'du', '/data')
  console.log(`${nodes} leaves of 100 bytes`)
  console.table(rows)
}

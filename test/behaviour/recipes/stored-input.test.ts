/**
 * Treats stored recipe data as untrusted input by overwriting each node with foreign content. Every reader must return
 * a result or a `CoordError` promptly, without stalling the member's event loop.
 */
import assert from 'node:assert/strict'
import { CoordError, digestId, joinEnsemble } from 'embedded-coord'
import { type SessionStore, sessionStore } from 'embedded-coord/adapters/session-store'
import { Operator } from '../../../lib/operator/operator.ts'
import { idOfJob, nodeOfJob } from '../../../lib/recipes/jobs/jobs-tree.ts'

/** The field names of all record types. */
const fields = [
  ...['through', 'firings', 'open', 'settled', 'times', 'zone', 'paused', 'isWanted', 'since', 'by', 'reason'],
  ...['name', 'capacity', 'isDraining', 'takesJobs', 'runningMax', 'runningMaxPerGroup', 'pid', 'owner', 'release'],
  ...['attempt', 'failures', 'error', 'errors', 'of', 'pauseMs', 'worker', 'revoked', 'free', 'died', 'place', 'job'],
  ...['delayMs', 'priority', 'group', 'key', 'keptMs', 'trace', 'hasValue', 'failed', 'cancelled', 'unreadable'],
  ...['czxid', 'report', 'address', 'port', 'url', 'meta', 'weight', 'draining', 'audience', 'salt', 'values'],
  ...['permits', 'data', 'token', 'slices', 'last', 'perMs', 'ttlMs', 'idleMs', 'session', 'answers', 'asked'],
]

const all = (value: string): string => `{${fields.map((field) => `"${field}":${value}`).join(',')}}`

const contents: Readonly<Record<string, string>> = {
  'binary data': '\u0000\u00ff',
  null: 'null',
  'a number': '1e999',
  'an array': '[null,1,"a"]',
  'an empty object': '{}',
  'null in each field': all('null'),
  'an object that cannot be converted to a string in each field': all('{"toString":1,"valueOf":1}'),
  'an out-of-range timestamp in each field': all('1e20'),
  'infinity in each field': all('1e999'),
  'a negative number in each field': all('-1e300'),
  'nested arrays in each field': all('[[1e999,"a",null],[]]'),
  'a nested record in each field': all(all('"x"')),
  'a long string in each field': all(`"${'x'.repeat(10_000)}"`),
  'a long string of digits in each field': all(`"${'9'.repeat(10_000)}"`),
  'a million-digit number': `{"czxid":"${'9'.repeat(1_000_000)}"}`,
}

const worker = 'a'.repeat(32)
const failedId = '100%'
/** The paths of the nodes that recipes parse as records. */
const paths = [
  ...[
    '/s/record',
    '/s/line/x',
    '/q/items/i-0000000000',
    '/q/taken/i-0000000000',
    `/l/${'b'.repeat(32)}-lock-0000000001`,
  ],
  ...[
    `/w/workers/${worker}`,
    `/w/inbox/${worker}/k-1`,
    '/w/failed/k-2',
    '/w/tasks/k-1',
    '/w/tasks/k-2',
    '/w/tasks/k-1/report',
  ],
  ...[
    `/jobs/mail/workers/${worker}`,
    `/jobs/mail/inbox/${worker}/j-1`,
    '/jobs/mail/items/j-1',
    '/jobs/mail/items/j-1/run',
  ],
  ...['/jobs/mail/failed/j-2', `/jobs/mail/failed/${failedId}`, '/jobs/mail/ended/j-3', '/jobs/mail/paused'],
  ...[
    `/services/api/${worker}`,
    '/c/.history/r-0000000001',
    '/c/.rollout',
    '/c/key',
    '/names/x',
    '/semaphore',
    '/counter',
  ],
  ...['/zookeeper/journal/%2F%', '/zookeeper/journal/%2Fc2/r-0000000001', '/zookeeper/actions/r-0000000001'],
  ...['/sessions/x', '/limits/login/ann'],
]

describe('malformed data in recipe nodes @slow', () => {
  for (const [name, content] of Object.entries(contents))
    it(`does not crash or stall any recipe or operator call that reads it: ${name}`, async () => {
      await using coord = await joinEnsemble({ valueEncoding: 'json', superDigest: digestId('super', 'pw') })
      // Only a superuser can write to the audit log.
      await coord.addAuth('digest', 'super:pw')
      const { session } = coord.recipeContext()
      const data = new TextEncoder().encode(content.slice(0, 1_000_000))
      for (const path of paths)
        await session.create(path, data, { parents: true }).catch(() => session.setData(path, data))
      const operator = new Operator(coord as never)
      const jobs = coord.jobs('mail')
      const store: SessionStore = sessionStore(coord)
      const asked = (ask: (answer: (error: unknown, found?: unknown) => void) => void): Promise<unknown> =>
        new Promise((resolve, reject) => ask((error, found) => (error ? reject(error as Error) : resolve(found))))
      const reads: Record<string, () => unknown> = {
        work: () => operator.work(),
        'names of jobs': () => operator.jobs(),
        'jobs of a name': () => operator.jobsNamed('mail', { values: 100, search: 'x' }),
        changes: () => operator.recentChanges(),
        history: () => operator.history('/c/key'),
        locks: () => operator.locks(),
        lock: () => operator.lock('/l'),
        node: () => operator.node('/c/key'),
        'status of tasks': () => coord.workers('/w').status(),
        'failed jobs': () => jobs.failed(),
        'counts of jobs': () => jobs.counts(),
        'result of a job': () => jobs.job('j-3').result(),
        'status of a lock': () => coord.lockStatus('/l'),
        'a name': () => coord.names('/names').resolve('x'),
        'a counter': () => coord.counter('/counter').get(),
        'a lease': async () => (await coord.semaphore('/semaphore', 1).acquire()).release(),
        configuration: async () => {
          const cache = await coord.treeCache('/c')
          await cache.revisions()
          await cache.close()
        },
        instances: async () => {
          const view = await coord.services.watch('api')
          if (view.instances.length > 0) await view.pick()
          await view.close()
        },
        'all sessions of visitors': () => asked((answer) => store.all(answer)),
      }
      for (const id of ['j-1', 'j-2', 'j-3', failedId]) {
        const known = nodeOfJob(idOfJob(id)) === id
        reads[`job ${id}`] = () => operator.job('mail', id, { values: 100 })
        reads[`status of ${id}`] = () => known && jobs.job(id).status()
      }
      for (const [what, read] of Object.entries(reads)) {
        const begun = process.cpuUsage()
        await Promise.resolve()
          .then(read)
          .catch((error: unknown) => {
            if (!(error instanceof CoordError)) throw new Error(`${what}: ${(error as Error)?.stack}`)
          })
        const { user } = process.cpuUsage(begun)
        assert.ok(user < 2_000_000, `${what} took ${user / 1000} ms of CPU time`)
      }
    })
})

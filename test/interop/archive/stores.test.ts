/** Tests both archives against real servers on loopback: PostgreSQL, and SeaweedFS with the AWS SDK. */
import assert from 'node:assert/strict'
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { createServer as createHttpServer } from 'node:http'
import { createRequire } from 'node:module'
import { Socket } from 'node:net'
import { joinEnsemble } from 'embedded-coord'
import { type S3Api, s3Archive } from 'embedded-coord/adapters/archive-s3'
import { postgresArchive } from 'embedded-coord/adapters/bootstrap-postgres'
import { serveClients } from 'embedded-coord/adapters/clients'
import { connect as connectClient } from 'embedded-coord/client'
import type { Archive, BootstrapLease } from 'embedded-coord/ports'
import { archiveSuite } from 'embedded-coord/suites'
import pg from 'pg'
import { withPageRunner } from '../../../lib/base/paged-call.ts'
import { relocate, usePageProject } from '../../repo/docs/page-project.ts'
import { snippetOf } from '../../repo/docs/pages.ts'
import { kill, stop } from '../../support/children.ts'
import { FaultyProxy } from '../../support/faulty-proxy.ts'
import { freePorts } from '../../support/free-ports.ts'
import { installAlone } from '../../support/install.ts'
import { portOf } from '../../support/loopback.ts'
import { TempFolder } from '../../support/temp-folder.ts'
import { until } from '../../support/until.ts'
import { ApiServer } from '../bootstrap-lease/api-server.ts'
import { PostgresServer } from '../bootstrap-lease/postgres-server.ts'
import { programPath, requireStore } from '../bootstrap-lease/programs.ts'
import { followBackupGuide } from './backup-guide.ts'

const { signal } = new AbortController()
let sdkFolder: string | undefined

/** Creates a client for a server on loopback. It has dummy credentials, and does not query the metadata service. */
function connectS3(port: number): S3Api & { createBucket(input: object): Promise<unknown>; destroy(): void } {
  process.env['AWS_EC2_METADATA_DISABLED'] = 'true'
  sdkFolder ??= installAlone('@aws-sdk/client-s3')
  const { S3 } = createRequire(`${sdkFolder}/`)('@aws-sdk/client-s3')
  const endpoint = `http://127.0.0.1:${port}`
  const credentials = { accessKeyId: 'test', secretAccessKey: 'test' }
  return new S3({ endpoint, region: 'us-east-1', credentials, forcePathStyle: true, defaultsMode: 'standard' })
}

/** Scales a service to zero and back, with a remote client that waits for the archive. */
async function scaleToZero(archive: Archive): Promise<void> {
  let text: string | undefined
  const bootstrap: BootstrapLease = {
    description: 'a variable',
    read: async () => text,
    async replace(expected, next) {
      if (text !== expected) return false
      text = next
      return true
    },
  }
  const listen = { port: 0, host: '127.0.0.1' }
  const options = { listen, bootstrap, archive, replaceAfterMs: 6000, valueEncoding: 'json' } as const
  {
    await using coord = await joinEnsemble(options)
    await using server = await serveClients(coord, listen)
    await using client = await connectClient([server.address], { valueEncoding: 'json' })
    await client.durably(() => client.jobs('orders').submit(7))
    assert.ok((await archive.list(signal)).some((name) => name.includes('.head.')))
    await coord.create('/plain', 'x'.repeat(500_000))
  }
  await using next = await joinEnsemble(options)
  assert.equal(next.member.predecessor?.ending, 'closed')
  assert.equal((await next.getData('/plain')).data, 'x'.repeat(500_000))
  assert.equal(
    await new Promise((resolve) => void next.jobs('orders').work((_, run) => run.step('a', () => resolve(_)))),
    7,
  )
}

describe('postgresArchive, with a real PostgreSQL server', () => {
  let server: PostgresServer
  let pool: pg.Pool
  let count = 0

  before(async function () {
    requireStore(this, 'postgres')
    server = await PostgresServer.create()
    pool = new pg.Pool({ connectionString: server.url(), max: 2 }).on('error', () => {})
  })
  after(async () => {
    await pool?.end()
    await server?.[Symbol.asyncDispose]()
  })

  archiveSuite({
    test: it,
    factory: () => {
      count += 1
      return {
        archive: (name) => postgresArchive(pool, `${count}-${name}`),
        fail: () => server.crash(),
        recover: () => server.start(),
      }
    },
  })

  it('gives advice that works if row-level security denies a write', async () => {
    await postgresArchive(pool, 'secured').list(signal)
    await server.query(`create role orders login; grant select, insert, delete on coord_archive_objects to orders;
      alter table coord_archive_objects enable row level security`)
    const restricted = new pg.Pool({ connectionString: server.url('postgres', 'orders') })
    await using _ = { [Symbol.asyncDispose]: () => restricted.end() }
    const put = (): Promise<void> => postgresArchive(restricted, 'secured').put('a', new Uint8Array(1), signal)
    const [, advice = ''] = /run: (.+)/.exec(String(await put().catch((error: unknown) => error))) ?? []
    await server.query(advice.replace("<the application's role>", 'orders'))
    await put()
  })

  it('confirms a repeated upload only when the synchronous standby has it', async () => {
    const archive = postgresArchive(pool, 'repeated')
    const put = (): Promise<void> => archive.put('a', Uint8Array.of(7), signal)
    const setStandby = async (name: string): Promise<void> => {
      await server.query(`alter system set synchronous_standby_names = '${name}'`)
      await server.query('select pg_reload_conf()')
    }
    await put()
    await setStandby('absent')
    await server.crash()
    await server.start()
    const repeated = put()
    const waiting = "select 1 from pg_stat_activity where wait_event = 'SyncRep'"
    try {
      await until('the upload waits', async () => (await server.query(waiting)).length > 0)
    } finally {
      await setStandby('')
    }
    await repeated
    assert.deepEqual([...((await archive.get('a', signal)) ?? [])], [7])
  })

  it('leaves no server connection waiting for a locked table', async () => {
    const archive = postgresArchive(pool, 'locked')
    await archive.list(signal)
    const migration = new pg.Client({ connectionString: server.url() })
    await migration.connect()
    await using _ = { [Symbol.asyncDispose]: () => migration.end() }
    await migration.query('begin; lock table coord_archive_objects')
    const calls = [
      archive.put('a', new Uint8Array(1), signal),
      archive.get('a', signal),
      archive.list(signal),
      archive.delete('a', signal),
    ]
    await Promise.all(calls.map((call) => assert.rejects(call, /lock timeout.*pg_stat_activity/)))
  })

  it('uses a query method that the application has put on its pool', async () => {
    const custom = new pg.Pool({ connectionString: server.url() })
    await using _ = { [Symbol.asyncDispose]: () => custom.end() }
    const query = (text: string, values?: string[]): Promise<pg.QueryResult> =>
      pool.query(text.replaceAll('coord_archive_objects', 'tenant_objects'), values)
    await postgresArchive({ query }, 'renamed').put('a', new Uint8Array(1), signal)
    assert.deepEqual(await postgresArchive(Object.assign(custom, { query }), 'renamed').list(signal), ['a'])
  })

  it('replaces a silent connection when its call is aborted', async () => {
    const sockets: Socket[] = []
    const stream = (): Socket => sockets[sockets.push(new Socket()) - 1] as Socket
    const single = new pg.Pool({ connectionString: server.url(), max: 1, stream }).on('error', () => {})
    await using _ = { [Symbol.asyncDispose]: () => single.end() }
    const archive = postgresArchive(single, 'silent')
    await archive.list(signal)
    sockets.at(-1)?.pause()
    await assert.rejects(archive.list(AbortSignal.timeout(100)), { name: 'TimeoutError' })
    assert.deepEqual(await archive.list(signal), [])
  })

  it('supports the procedures of the backup guide', () => followBackupGuide((name) => postgresArchive(pool, name)))

  it('keeps the data of a service that scales to zero', () => scaleToZero(postgresArchive(pool, 'service')))
})

describe('s3Archive, with SeaweedFS and the AWS SDK', () => {
  let folder: TempFolder | undefined
  let weed: ChildProcess | undefined
  let s3: ReturnType<typeof connectS3>
  let count = 0
  let proxy: FaultyProxy
  const project = usePageProject('@aws-sdk/client-s3')

  before(async function () {
    requireStore(this, 'seaweedfs')
    folder = new TempFolder()
    const ports = await freePorts(8)
    const flags = ['master', 'volume', 'filer', 's3'].flatMap((part, index) => [
      `-${part}.port=${ports[2 * index]}`,
      `-${part}.port.grpc=${ports[2 * index + 1]}`,
    ])
    const local = ['-ip=127.0.0.1', '-ip.bind=127.0.0.1', '-master.telemetry=false', '-s3.port.iceberg=0']
    const env = { PATH: process.env['PATH'], AWS_ACCESS_KEY_ID: 'test', AWS_SECRET_ACCESS_KEY: 'test' }
    const args = [
      'server',
      '-s3',
      `-dir=${folder.path}`,
      '-master.volumeSizeLimitMB=64',
      '-volume.max=20',
      ...local,
      ...flags,
    ]
    weed = spawn(programPath('seaweedfs', 'weed'), args, { cwd: folder.path, env, stdio: 'ignore' })
    proxy = await FaultyProxy.to(ports[6] as number)
    s3 = connectS3(proxy.port)
    while ((await s3.createBucket({ Bucket: 'shop' }).catch(() => undefined)) === undefined) {
      assert.equal(weed.exitCode, null, 'SeaweedFS has exited')
      await new Promise((resolve) => setTimeout(resolve, 300))
    }
  })
  after(async () => {
    s3?.destroy()
    await proxy?.[Symbol.asyncDispose]()
    await stop(weed, 'SIGKILL')
    folder?.[Symbol.dispose]()
  })

  archiveSuite({
    test: it,
    factory: () => {
      count += 1
      return {
        archive: (name) => s3Archive(s3, { bucket: 'shop', prefix: `${count}/${name}` }),
        async fail() {
          proxy.isRefusing = true
          proxy.reset()
        },
        async recover() {
          proxy.isRefusing = false
        },
      }
    },
  })

  it('supports the procedures of the backup guide', function () {
    requireStore(this, 'postgres')
    return followBackupGuide((prefix) => s3Archive(s3, { bucket: 'shop', prefix }))
  })

  it('keeps the job that the manual’s program has submitted when its only replica is killed', async function () {
    requireStore(this, 'kubernetes')
    await using server = await ApiServer.create()
    const location = JSON.stringify({ server: server.url, account: await server.deployExample('shop') })
    const code = relocate(snippetOf('docs/operations/bootstrap-lease.md', 'The archive'), {
      7400: 0,
      "kubernetesLease('orders'": `kubernetesLease('orders', ${location}`,
    })
    const env = {
      POD_IP: '127.0.0.1',
      COORD_SECRET: 'a secret that is only for this test',
      HOME: project.folder(),
      AWS_ENDPOINT_URL: `http://127.0.0.1:${proxy.port}`,
      AWS_ACCESS_KEY_ID: 'test',
      AWS_SECRET_ACCESS_KEY: 'test',
      AWS_EC2_METADATA_DISABLED: 'true',
    }
    const list = "console.log('waiting:', ...(await orders.list('waiting')).map(({ id }) => id))"
    await kill((await project.start(`const order = { id: 'a' }\n${code}`, env)).process)
    const next = await project.start(`const order = { id: 'b' }\n${code}\n${list}`, env)
    assert.match(next.output(), /^waiting: a b$/m)
  })

  it('does not mistake a missing bucket for an empty archive', async () => {
    const archive = s3Archive(s3, { bucket: 'missing', prefix: 'orders' })
    await assert.rejects(archive.list(signal), /bucket does not exist/)
    await assert.rejects(archive.get('a', signal), /bucket does not exist/)
  })

  it('keeps the data of a service that scales to zero', () =>
    scaleToZero(s3Archive(s3, { bucket: 'shop', prefix: 'service' })))
})

describe('s3Archive, with the AWS SDK and scripted responses', () => {
  const responses: [status: number, body: string][] = []
  const server = createHttpServer((request, response) => {
    const [status, body] = responses.shift() ?? [400, '']
    request.resume().on('end', () => response.writeHead(status).end(body))
  })
  const failure = (code: string): string => `<Error><Code>${code}</Code><Message>${code}</Message></Error>`
  const page = (key: string, isTruncated: boolean, more = ''): string =>
    `<ListBucketResult><IsTruncated>${isTruncated}</IsTruncated>${more}<Contents><Key>p/${key}</Key></Contents></ListBucketResult>`
  let s3: ReturnType<typeof connectS3>
  let archive: Archive

  before(async () => {
    await once(server.listen(0, '127.0.0.1'), 'listening')
    s3 = connectS3(portOf(server))
    archive = s3Archive(s3, { bucket: 'shop', prefix: 'p' })
  })
  after(() => {
    s3?.destroy()
    server.close()
  })

  it('retries a throttled upload and a failed page', async () => {
    responses.push([503, failure('SlowDown')], [200, ''])
    await archive.put('a', new Uint8Array(1), signal)
    const token = '<NextContinuationToken>t</NextContinuationToken>'
    responses.push([200, page('a', true, token)], [500, failure('InternalError')], [200, page('b', false)])
    assert.deepEqual(await archive.list(signal), ['a', 'b'])
  })

  it('does not mistake another response with status 200 for a complete listing', async () => {
    for (const body of ['', '<html><body>Sign in</body></html>', page('a', true)]) {
      responses.push([200, body])
      await assert.rejects(archive.list(signal), /not a complete listing/)
    }
  })

  it('names the HTTP status of a proxy, and the remedy for a rejected checksum', async () => {
    responses.push([413, '<html><h1>Too large</h1><hr></html>'], [403, failure('SignatureDoesNotMatch')])
    await assert.rejects(archive.put('a', new Uint8Array(1), signal), /HTTP status 413/)
    await assert.rejects(archive.put('a', new Uint8Array(1), signal), /requestChecksumCalculation/)
  })

  it('lets the caller repeat a single page', async () => {
    const token = '<NextContinuationToken>t</NextContinuationToken>'
    responses.push([200, page('a', true, token)], [400, failure('Unknown')], [200, page('b', false)])
    const repeating = withPageRunner(new AbortController().signal, (request) =>
      request(signal).catch(() => request(signal)),
    )
    assert.deepEqual(await archive.list(repeating), ['a', 'b'])
  })

  it('distinguishes a missing object from a denied request', async () => {
    responses.push([404, failure('NoSuchKey')], [403, failure('AccessDenied')])
    assert.equal(await archive.get('a', signal), undefined)
    await assert.rejects(archive.get('a', signal), /AccessDenied.*s3:ListBucket/)
  })
})

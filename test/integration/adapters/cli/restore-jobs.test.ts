/** `import FILE` keeps the order of a key, and recognizes a job under each of its names. */
import assert from 'node:assert/strict'
import { type Coord, joinEnsemble } from '../../../../lib/index.ts'
import type { Jobs } from '../../../../lib/recipes/index.ts'
import { folderFor } from '../../../support/temp-folder.ts'
import { until } from '../../../support/until.ts'
import { runCli } from '../run-cli.ts'

describe('import FILE into a job queue that has changed', () => {
  const folder = folderFor('each')
  let coord: Coord<unknown>
  let jobs: Jobs<string>

  beforeEach(async () => {
    coord = await joinEnsemble({ listen: { port: 0 }, storage: 'memory', valueEncoding: 'json' })
    jobs = coord.jobs<string>('x')
  })
  afterEach(() => coord.close({ timeoutMs: 100 }))

  const backUp = () => coord.exportSnapshot(folder.at('backup'))
  const attempt = (...flags: string[]) =>
    runCli(['import', folder.at('backup'), '/jobs/x', '--verify', ...flags], { COORD_PEERS: coord.member.address })
  const remove = (place: string) => coord.delete(`/jobs/x/${place}`, { recursive: true })

  async function submit(ids: string, orderKey = 'order-7', group = 'shop'): Promise<void> {
    for (const id of ids) await jobs.submit(id, { id, group, orderKey })
  }

  async function restore(...flags: string[]): Promise<void> {
    const { code, text } = await attempt(...flags)
    assert.equal(code, 0, text)
  }

  async function assertRejected(place: string, ...flags: string[]): Promise<void> {
    const changes = () => Promise.all(['', '/items', '/failed'].map((part) => coord.exists(`/jobs/x${part}`)))
    const before = await changes()
    const { code, error } = await attempt(...flags)
    assert.match(error, new RegExp(`nothing was restored: /jobs/x/${place} \\(order key "order-7"\\)`))
    assert.notEqual(code, 0)
    assert.deepEqual(await changes(), before)
  }

  /** Runs the waiting jobs, and returns their values. */
  async function runAll(): Promise<string> {
    const ran: string[] = []
    await using _ = await jobs.work((value) => void ran.push(value), { capacity: 1 })
    await until('the jobs have run', async () => {
      const { waiting, running } = await jobs.counts()
      return waiting + running === 0
    })
    return ran.join('')
  }

  async function failNext(id: string): Promise<void> {
    await using worker = await jobs.work(() => Promise.reject(new Error('status 500')), { attempts: 1 })
    worker.on('failed', () => {})
    await until('the job has failed', async () => (await coord.exists(`/jobs/x/items/${id}`)) === undefined)
  }

  async function retryAll(): Promise<string> {
    let ran = await runAll()
    for (const { id } of await jobs.list('failed')) {
      await jobs.job(id).retry()
      ran += await runAll()
    }
    return ran
  }

  it('rejects a job that a later one would precede, until the later ones are deleted', async () => {
    await submit('dcba')
    await backUp()
    await remove('items/c')
    await assertRejected('items/c')
    await assertRejected('items/c', '--delete')
    for (const id of 'ba') await remove(`items/${id}`)
    await restore()
    assert.equal(await runAll(), 'dcba')
  })

  it('restores the end of a key, whatever waits in other keys and groups', async () => {
    await submit('abc')
    await submit('x', 'order-8')
    await submit('y', 'order-7', 'other')
    await backUp()
    for (const id of 'bc') await remove(`items/${id}`)
    await restore()
    assert.equal((await runAll()).replace(/[xy]/g, ''), 'abc')
  })

  it('rejects a job that a newer one would precede, unless --delete removes that', async () => {
    await submit('ab')
    await backUp()
    await remove('items/b')
    await submit('c')
    await assertRejected('items/b')
    await assertRejected('items/b', '--delete', '--exclude', '/jobs/x/items/c')
    await restore('--delete')
    assert.equal(await runAll(), 'ab')
  })

  it('rejects a job whose successor has run, unless it is excluded', async () => {
    await submit('ab')
    await backUp()
    await remove('items/a')
    await runAll()
    await assertRejected('items/a')
    await restore('--exclude', '/jobs/x/items/a')
    assert.equal(await runAll(), '')
  })

  it('restores a job whose successor was cancelled', async () => {
    await submit('ab')
    await backUp()
    await remove('items/a')
    await jobs.job('b').cancel()
    await restore()
    assert.equal(await runAll(), 'a')
  })

  it('restores a dead letter ahead of the jobs that wait, but not of one that has failed since', async () => {
    await submit('abc')
    await failNext('a')
    await backUp()
    await remove('failed/a')
    await restore()
    assert.equal((await jobs.job('a').status())?.state, 'failed')
    await remove('failed/a')
    await failNext('b')
    await assertRejected('failed/a')
  })

  for (const state of ['waiting', 'failed'])
    it(`does not double a job that was ${state} in the backup, and is now set aside`, async () => {
      await jobs.submit('1', { id: 'ann' })
      if (state === 'waiting') await backUp()
      await failNext('ann')
      if (state === 'failed') await backUp()
      await jobs.submit('2', { id: 'ann' })
      await runAll()
      await remove('ended/ann')
      await restore()
      assert.equal(await retryAll(), '1')
    })

  for (const progress of ['waits', 'has a new value', 'is done', 'has an earlier result'])
    it(`does not double a dead letter that was set aside, if its retry ${progress}`, async () => {
      await jobs.submit('1', { id: 'ann' })
      await failNext('ann')
      await jobs.submit('2', { id: 'ann' })
      await runAll()
      await backUp()
      const { id } = (await jobs.list('failed'))[0] ?? assert.fail('no dead letter')
      await jobs.job(id).retry(progress === 'has a new value' ? { value: '3' } : {})
      if (/done|result/.test(progress)) await runAll()
      if (progress === 'has an earlier result') {
        await jobs.submit('4', { id: 'ann' })
        await runAll()
      }
      await restore()
      assert.deepEqual(await jobs.list('failed'), [])
    })

  for (const letter of ['a dead letter', 'a dead letter that was set aside'])
    it(`keeps the retry of ${letter} despite --delete`, async () => {
      await jobs.submit('1', { id: 'ann' })
      await failNext('ann')
      if (letter.endsWith('aside')) await jobs.submit('2', { id: 'ann' }).then(runAll)
      await jobs.submit('0', { id: 'eve' })
      await backUp()
      const { id } = (await jobs.list('failed'))[0] ?? assert.fail('no dead letter')
      await jobs.job(id).retry({ value: '3' })
      await jobs.submit('4', { id: 'bob' })
      await restore('--delete')
      assert.equal(await retryAll(), '03')
    })

  it('restores the end of a key whose dead letter was retried with a new value', async () => {
    await submit('ab')
    await failNext('a')
    await backUp()
    await jobs.job('a').retry({ value: 'A' })
    await remove('items/b')
    await restore()
    assert.equal(await runAll(), 'Ab')
  })

  it('restores a dead letter that was set aside, although a later job has its id', async () => {
    await jobs.submit('1', { id: 'ann' })
    await failNext('ann')
    await jobs.submit('2', { id: 'ann' })
    await runAll()
    await backUp()
    await remove('failed')
    await jobs.submit('3', { id: 'ann' })
    await restore()
    assert.equal(await retryAll(), '31')
  })
})

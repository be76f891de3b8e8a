/** The operator audit log: authors, reasons, previous values and reverts. */
import assert from 'node:assert/strict'
import type { Coord } from '../../../lib/index.ts'
import { type History, Operator } from '../../../lib/operator/index.ts'
import { revisionRecord } from '../../../lib/recipes/config/past-revisions.ts'
import { createTestEnsemble, type TestEnsemble } from '../../../lib/testing/index.ts'

const utf8 = new TextEncoder()
const textOf = (data: string | undefined): string | undefined =>
  data === undefined ? undefined : Buffer.from(data, 'base64').toString()

describe('audited operator changes', () => {
  let ensemble: TestEnsemble
  let a: Coord<unknown>
  let b: Coord<unknown>
  let operator: Operator

  beforeEach(async () => {
    ensemble = await createTestEnsemble({ size: 3, seed: 1, valueEncoding: 'utf8' })
    ;[a, b] = ensemble.coords as [Coord<unknown>, Coord<unknown>]
    operator = new Operator(a)
    operator.introduce('ann on laptop')
  })

  afterEach(() => ensemble[Symbol.asyncDispose]())

  const storyOf = ({ changes }: History) =>
    changes.map(({ by, reason, before, was }) => [by, reason, was ?? textOf(before)])

  const valueAt = async (path: string) => (await ensemble.until(a.getData(path))).data

  it('cancel a configuration rollout that is in progress for the same key', async () => {
    const tree = await ensemble.until(b.treeCache<string>('/db'))
    await ensemble.until(tree.publish({ host: 'first', port: '1' }))
    const after = async (change: () => Promise<unknown>): Promise<string | undefined> => {
      await ensemble.until(tree.rollOut({ host: 'bad' }, { percent: 100 }))
      await ensemble.until(change())
      await ensemble.until(b.sync())
      await ensemble.advance(100)
      return tree.get('host')
    }
    assert.equal(await after(() => operator.setData('/db/port', utf8.encode('2'))), 'bad')
    assert.equal(await after(() => operator.setData('/db/host', utf8.encode('second'))), 'second')
    assert.equal(await after(() => operator.revert('/db/host')), 'first')
    assert.equal(await after(() => operator.delete('/db/host')), undefined)
    assert.equal(await after(() => operator.workAction('/db', 'rollBack', { id: '1' })), 'first')
  })

  it('are listed newest first, and the latest change can be reverted', async () => {
    await ensemble.until(a.create('/limit', '100'))
    await ensemble.until(operator.setData('/limit', utf8.encode('10'), undefined, 'a customer called'))
    await ensemble.until(operator.setData('/limit', utf8.encode('0')))
    const by = 'operator ann on laptop'
    assert.deepEqual(storyOf(await ensemble.until(operator.history('/limit'))), [
      [by, undefined, '10'],
      [by, 'a customer called', '100'],
    ])
    await ensemble.until(operator.revert('/limit', { reason: 'a mistake' }))
    assert.equal(await valueAt('/limit'), '10')
    const history = await ensemble.until(operator.history('/limit'))
    assert.deepEqual(storyOf(history)[0], [by, 'a mistake', '0'])
    const { changedBy } = await ensemble.until(operator.node('/limit'))
    assert.deepEqual([changedBy?.by, changedBy?.reason], [by, 'a mistake'])
    // The application has changed the node since, so a revert needs an explicit change number.
    await ensemble.until(b.setData('/limit', '50'))
    await assert.rejects(ensemble.until(operator.revert('/limit')), { code: 'COORD_BAD_VERSION' })
    await ensemble.until(operator.revert('/limit', { number: history.changes.at(-1)?.number }))
    assert.equal(await valueAt('/limit'), '100')
    assert.deepEqual((await ensemble.until(a.getChildren('/'))).children, ['limit', 'zookeeper'])
  })

  it('support the largest allowed value and the longest allowed path @slow', async () => {
    const path = `/${'x'.repeat(16_383)}`
    const largest = new Uint8Array(1_048_575).fill(120)
    await ensemble.until(operator.create(path, largest))
    await ensemble.until(operator.setData(path, utf8.encode('short')))
    await ensemble.until(operator.setData(path, largest, undefined, 'a test'))
    assert.equal(((await valueAt(path)) as string).length, largest.length)
    await assert.rejects(ensemble.until(operator.setData(path, new Uint8Array(1_048_576))), {
      code: 'COORD_TOO_LARGE',
      message: /a znode holds at most 1048575/,
    })
    const by = 'operator ann on laptop'
    assert.deepEqual(storyOf(await ensemble.until(operator.history(path))), [
      [by, 'a test', 'short'],
      [by, undefined, 'cut'],
      [by, undefined, 'absent'],
    ])
    await ensemble.until(operator.delete(path))
  })

  it("are listed by recentChanges() for all paths, together with the application's configuration updates @slow", async () => {
    await ensemble.until(operator.create('/limit', utf8.encode('5'), 'a new shop'))
    const prices = await ensemble.until(b.treeCache('/prices'))
    await ensemble.advance(1000)
    await ensemble.until(prices.publish({ tea: '1', milk: '2' }, { reason: 'spring' }))
    await ensemble.advance(1000)
    await ensemble.until(operator.setData('/prices/tea', utf8.encode('0')))
    await ensemble.until(a.sync())
    const by = 'operator ann on laptop'
    assert.deepEqual(
      (await ensemble.until(operator.recentChanges())).map((one) => [one.path, one.by?.split(' (')[0], one.reason]),
      [
        ['/prices/tea', by, undefined],
        ['/prices', b.member.name, 'spring'],
        ['/limit', by, 'a new shop'],
      ],
    )
  })

  it('record the correct previous value when two operators write concurrently', async () => {
    await ensemble.until(a.create('/limit', '0'))
    const others = [b, ensemble.coords[2] as Coord<unknown>].map((coord) => new Operator(coord))
    await ensemble.until(
      Promise.all(others.map((other, index) => other.setData('/limit', utf8.encode(`${index + 1}`)))),
    )
    const last = await valueAt('/limit')
    const before = storyOf(await ensemble.until(operator.history('/limit'))).map(([, , value]) => value)
    assert.deepEqual(before, [last === '1' ? '2' : '1', '0'])
  })

  it('can be reverted even if the change was a create or a delete', async () => {
    await ensemble.until(operator.create('/new', utf8.encode('1')))
    await ensemble.until(operator.delete('/new', { reason: 'unused' }))
    await ensemble.until(operator.revert('/new'))
    assert.equal(await valueAt('/new'), '1')
    const first = (await ensemble.until(operator.history('/new'))).changes.at(-1)
    assert.equal(first?.was, 'absent')
    await ensemble.until(operator.revert('/new', { number: first?.number }))
    assert.equal(await ensemble.until(a.exists('/new')), undefined)
    await assert.rejects(ensemble.until(operator.revert('/never')), { code: 'COORD_NO_NODE' })
    await ensemble.until(operator.delete('/zookeeper/journal', { recursive: true }))
    assert.deepEqual((await ensemble.until(operator.history('/new'))).changes, [])
  })

  it('cannot be reverted by default if the application has since changed or deleted the node', async () => {
    for (const change of ['create', 'setData'] as const) {
      if (change === 'setData') await ensemble.until(a.create('/flag', 'off'))
      await ensemble.until<unknown>(operator[change]('/flag', utf8.encode('on')))
      await ensemble.until(a.delete('/flag'))
      const code = change === 'create' ? 'COORD_NO_NODE' : 'COORD_BAD_VERSION'
      await assert.rejects(ensemble.until(operator.revert('/flag')), { code })
      assert.equal(await ensemble.until(a.exists('/flag')), undefined)
    }
    // With an explicit change number, the revert restores the value from before that change.
    const [last] = (await ensemble.until(operator.history('/flag'))).changes
    await ensemble.until(operator.revert('/flag', { number: last?.number }))
    assert.equal(await valueAt('/flag'), 'off')
  })

  it('never overwrite an application write that races with a revert @slow', async () => {
    const far = await createTestEnsemble({ size: 3, valueEncoding: 'utf8', networkDelayMs: 20 })
    await using _ = far
    const [leader] = far.coords.filter(({ member }) => member.role === 'leader')
    const [other] = far.coords.filter((coord) => coord !== leader)
    assert.ok(leader !== undefined && other !== undefined)
    const late = new Operator(other)
    const undone = { setData: '/set', create: '/created', delete: '/deleted' } as const
    for (const path of [undone.setData, undone.delete]) await far.until(leader.create(path, 'first'))
    for (let afterMs = 0; afterMs <= 160; afterMs += 20)
      for (const [change, path] of Object.entries(undone)) {
        const ours = `ours after ${afterMs} ms`
        const isThere = (await far.until(leader.exists(path))) !== undefined
        if (isThere && change === 'create') await far.until(leader.delete(path))
        if (!isThere && change !== 'create') await far.until(leader.create(path, 'first'))
        if (change === 'delete') await far.until(late.delete(path))
        else await far.until<unknown>(late[change as 'create' | 'setData'](path, utf8.encode('of the operator')))
        const told = late.revert(path).catch(() => {})
        await far.advance(afterMs)
        const write = async (): Promise<unknown> =>
          (await leader.exists(path)) === undefined ? leader.create(path, ours) : leader.setData(path, ours)
        // The write may fail only if the revert came first and deleted the node.
        const isWritten = await far.until(write().then(Boolean, () => false))
        await far.until(told)
        const value: string | undefined = await far.until(
          leader.getData(path).then(
            ({ data }) => data,
            () => undefined,
          ),
        )
        if (isWritten) assert.equal(value, ours, `${change}, after ${afterMs} ms`)
      }
  })

  it('are recorded accurately when the application concurrently creates or deletes the node', async () => {
    await using far = await createTestEnsemble({ size: 3, valueEncoding: 'utf8', networkDelayMs: 20 })
    const leader = far.coords.find(({ member }) => member.role === 'leader') as Coord<unknown>
    const late = new Operator(far.coords.find((coord) => coord !== leader) as Coord<unknown>)
    await far.until(leader.create('/old', 'ours'))
    const creating = late.create('/old', utf8.encode('theirs'))
    const setting = late.setData('/new', utf8.encode('theirs'))
    // At this point, the operator has read both nodes and is preparing the records.
    await far.advance(60)
    await far.until(Promise.all([leader.delete('/old'), leader.create('/new', 'ours')]))
    await far.until(creating)
    assert.equal((await far.until(late.history('/old'))).changes[0]?.was, 'absent')
    await assert.rejects(far.until(setting), { code: 'COORD_NO_NODE' })
    assert.equal((await far.until(leader.getData('/new'))).data, 'ours')
  })

  it('appear in the same history as published configuration revisions', async () => {
    const limits = await ensemble.until(b.treeCache('/limits'))
    await ensemble.until(limits.publish({ mails: '100', calls: '5' }))
    await ensemble.until(limits.publish({ mails: '200' }, { reason: 'a new contract' }))
    await ensemble.until(operator.setData('/limits/mails', utf8.encode('0'), undefined, 'spam'))
    const [own, byProcess, ...others] = storyOf(await ensemble.until(operator.history('/limits/mails')))
    assert.deepEqual(own, ['operator ann on laptop', 'spam', '200'])
    assert.match(`${byProcess?.[0]}`, new RegExp(`^${b.member.name} \\(pid \\d+\\)$`))
    assert.deepEqual(byProcess?.slice(1), ['a new contract', '100'])
    assert.equal(others.length, 1)
    assert.deepEqual(
      (await ensemble.until(limits.revisions())).map(({ number, keys, reason }) => [number, keys, reason]),
      [
        [1, ['mails', 'calls'], undefined],
        [2, ['mails'], 'a new contract'],
        [3, ['mails'], 'spam'],
      ],
    )
    await ensemble.until(limits.rollback(1))
    assert.equal(limits.get('mails'), '100')
  })

  it('move to the history of a configuration that takes over their node', async () => {
    await ensemble.until(operator.create('/limits'))
    await ensemble.until(operator.create('/limits/mails', utf8.encode('1')))
    await ensemble.until((await ensemble.until(b.treeCache('/limits'))).publish({ mails: '2' }))
    await ensemble.until(operator.delete('/limits/mails'))
    await ensemble.until(operator.revert('/limits/mails'))
    assert.equal(await valueAt('/limits/mails'), '2')
    const { changes, keys } = await ensemble.until(operator.history('/limits'))
    assert.deepEqual([changes.length, keys?.length], [1, 3])
  })

  for (const shape of ['a protected folder', 'publishers that may only write'])
    for (const undo of ['revert', 'rollback'])
      it(`can ${undo} the deletion of a key in a configuration with ${shape}`, () =>
        ensemble.until(
          (async () => {
            await a.addAuth('digest', 'ann:pw')
            const owner = { scheme: 'auth', id: '', permissions: 'cdrwa' }
            const publisher = { scheme: 'digest', id: 'deploy:x', permissions: 'rw' }
            const isFolder = shape === 'a protected folder'
            await a.create('/config', undefined, isFolder ? {} : { acl: [owner, publisher] })
            if (isFolder) await a.create('/config/db', undefined, { acl: [owner] })
            const tree = await a.treeCache('/config')
            await tree.publish({ 'db/password': 'secret' })
            if (undo === 'rollback') {
              await tree.publish({ 'db/password': undefined })
              await operator.workAction('/config', 'rollBack', { id: '1' })
            } else {
              await operator.delete('/config/db/password')
              await a.create('/config/db/other')
              await operator.revert('/config/db/password')
            }
            assert.equal((await a.getData('/config/db/password')).data, 'secret')
          })(),
        ))

  it('keep a record of a rollback that publishers cannot erase', () =>
    ensemble.until(
      (async () => {
        const limit = await b.cache('/limit')
        for (const value of ['1', '2']) await limit.set(value)
        await operator.workAction('/limit', 'rollBack', { id: '1', reason: 'too high' })
        assert.equal((await operator.history('/limit')).actions, undefined)
        await b.delete('/limit/.history', { recursive: true })
        await a.sync()
        const { actions } = await operator.history('/limit')
        assert.deepEqual(
          actions?.map(({ action, id, reason }) => [action, id, reason]),
          [['rollback', '1', 'too high']],
        )
      })(),
    ))

  it('to a configuration do not evict the records of other actions', () =>
    ensemble.until(
      (async () => {
        await b.jobs('mails').submit('hello')
        await operator.jobAction('mails', 'pause')
        await (await b.cache('/limit')).set('0')
        for (let count = 1; count <= 100; count += 1) await operator.setData('/limit', utf8.encode(`${count}`))
        assert.equal((await operator.history('/jobs/mails')).actions?.[0]?.action, 'pause')
      })(),
    ))

  describe('with a .history that an untrusted client has created', () => {
    const acl = [{ scheme: 'digest', id: 'ann:x', permissions: 'cdrwa' }]
    const by = 'operator ann on laptop'
    const set = (path: string, text: string) => operator.setData(path, utf8.encode(text), undefined, `to ${text}`)

    async function forge(key: string): Promise<void> {
      const data = revisionRecord({ before: new Map([[key, utf8.encode('forged')]]), by })
      await b.create('/.history/r-', new TextDecoder().decode(data), { mode: 'persistent-sequential', parents: true })
      await a.sync()
    }

    for (const path of ['/secret', '/app/secret'])
      it(`are neither diverted nor forged for the protected node ${path}`, () =>
        ensemble.until(
          (async () => {
            await a.create(path, 'first', { acl, parents: true })
            await forge(path.slice(1))
            await assert.rejects(operator.revert(path, { number: 1 }), { code: 'COORD_NO_NODE' })
            await set(path, 'second')
            await operator.delete(path)
            assert.equal((await a.getChildren('/.history')).children.length, 1)
            assert.deepEqual(storyOf(await operator.history(path)), [
              [by, undefined, 'second'],
              [by, 'to second', 'first'],
            ])
            assert.equal((await operator.history('/')).keys, undefined)
            assert.equal((await operator.recentChanges()).filter((change) => change.path === path).length, 2)
          })(),
        ))

    for (const path of ['/secret', '/app/secret', '/app/missing', '/zookeeper/journal/note'])
      it(`do not write ${path} in a rollback of forged revisions`, () =>
        ensemble.until(
          (async () => {
            await a.create('/app', undefined, { acl: [...acl, { scheme: 'world', id: 'anyone', permissions: 'r' }] })
            await operator.create('/zookeeper/journal').catch(() => {})
            if (!path.endsWith('missing')) await operator.create(path, utf8.encode('first'))
            if (path === '/secret') await a.setAcl(path, acl)
            if (path === '/app/secret') await a.setAcl(path, acl)
            const before = await operator.node(path).catch(() => undefined)
            await forge(path.slice(1))
            await assert.rejects(operator.workAction('/', 'rollBack', { id: '0' }), {
              code: 'COORD_NO_AUTH',
              message: /nothing was done.*may be forged/,
            })
            assert.deepEqual(await operator.node(path).catch(() => undefined), before)
          })(),
        ))

    it('ignore what that client adds or rewrites after the node was protected', () =>
      ensemble.until(
        (async () => {
          await a.create('/secret', 'first')
          await b.create('/.history')
          await set('/secret', 'second')
          await a.setAcl('/secret', acl)
          await forge('secret')
          assert.deepEqual(storyOf(await operator.history('/secret')), [[by, 'to second', 'first']])
          await assert.rejects(operator.revert('/secret', { number: 2 }), { code: 'COORD_NO_NODE' })
          await assert.rejects(operator.workAction('/', 'rollBack', { id: '1' }), { code: 'COORD_NO_AUTH' })
          assert.equal((await operator.recentChanges()).filter(({ path }) => path === '/secret').length, 1)
          assert.equal((await operator.history('/')).keys?.length, 1)
          await b.setData('/.history/r-0000000000', (await b.getData('/.history/r-0000000001')).data)
          await a.sync()
          assert.deepEqual(storyOf(await operator.history('/secret')), [])
        })(),
      ))

    for (const obstacle of ['the next name', 'a child of the oldest revision'])
      it(`fail instead of retrying for ever if that client has created ${obstacle}`, async () => {
        await ensemble.until(a.create('/limit', '1'))
        const isName = obstacle === 'the next name'
        for (let count = 0; count < (isName ? 0 : 20); count += 1) await ensemble.until(forge('other'))
        await ensemble.until(b.create(`/.history/${isName ? 'r-0000000001' : 'r-0000000000/x'}`, '', { parents: true }))
        await assert.rejects(ensemble.until(set('/limit', '2')), {
          code: isName ? 'COORD_NODE_EXISTS' : 'COORD_NOT_EMPTY',
          message: /\/\.history/,
        })
      })

    it('stay in the audit log if the node has records there', async () => {
      await ensemble.until(a.create('/limit', '1'))
      await ensemble.until(set('/limit', '2'))
      await ensemble.until(forge('limit'))
      assert.deepEqual(storyOf(await ensemble.until(operator.history('/limit'))), [[by, 'to 2', '1']])
    })

    it('are not blocked by an ephemeral one', async () => {
      await ensemble.until(a.create('/limit', '1'))
      await ensemble.until(b.create('/.history', undefined, { mode: 'ephemeral' }))
      await ensemble.until(set('/limit', '2'))
      assert.equal(await valueAt('/limit'), '2')
    })

    it("cannot be erased or rewritten by the node's writers", async () => {
      await ensemble.until(a.create('/limit', '1'))
      await ensemble.until(b.create('/.history'))
      await ensemble.until(set('/limit', '2'))
      const actions = async () => {
        await ensemble.until(a.sync())
        const history = await ensemble.until(operator.history('/limit'))
        return history.actions?.map((one) => [one.action, one.by, one.reason])
      }
      assert.equal(await actions(), undefined)
      const data = revisionRecord({ before: new Map([['limit', undefined]]), by: 'operator bob' })
      await ensemble.until(b.setData('/.history/r-0000000000', new TextDecoder().decode(data)))
      assert.deepEqual(await actions(), [['set', by, 'to 2']])
      await ensemble.until(b.delete('/.history', { recursive: true }))
      assert.deepEqual(await actions(), [['set', by, 'to 2']])
    })
  })

  it("are stored in a size-limited history that is protected by the node's ACL @slow", async () => {
    const acl = [{ scheme: 'digest', id: 'ann:x', permissions: 'cdrwa' }]
    await ensemble.until(a.create('/secret', 'x'.repeat(20_000), { acl }))
    await ensemble.until(operator.setData('/secret', utf8.encode('short')))
    assert.deepEqual(storyOf(await ensemble.until(operator.history('/secret'))), [
      ['operator ann on laptop', undefined, 'cut'],
    ])
    await assert.rejects(ensemble.until(operator.revert('/secret')), { code: 'COORD_TOO_LARGE' })
    const folder = `/zookeeper/journal/${encodeURIComponent('/secret')}`
    await assert.rejects(ensemble.until(b.getChildren(folder)), { code: 'COORD_NO_AUTH' })
    for (let count = 0; count < 25; count += 1)
      await ensemble.until(operator.setData('/secret', utf8.encode(`${count}`)))
    assert.equal((await ensemble.until(operator.history('/secret'))).changes.length, 20)
  })
})

/** A real receiver's 429 reaches the page of the group and the CLI. */
import assert from 'node:assert/strict'
import { createServer } from 'node:http'
import { closeServer } from '../../../../adapters/http-shared/port-servers.ts'
import type { GroupsView, JobsView } from '../../../../adapters/operator/answers.ts'
import { serveOperatorPage } from '../../../../adapters/operator/index.ts'
import { joinEnsemble } from '../../../../lib/index.ts'
import { listenOn } from '../../../support/loopback.ts'
import { until } from '../../../support/until.ts'
import { runCli } from '../run-cli.ts'

describe('a group whose receiver answers 429', () => {
  it('shows the job and the end of its wait, until it is resumed', async () => {
    let isOverloaded = true
    const receiver = createServer((request, response) =>
      response.writeHead(isOverloaded && request.url === '/acme' ? 429 : 204, { 'retry-after': '3600' }).end(),
    )
    const port = await listenOn(receiver)
    await using _ = { [Symbol.asyncDispose]: () => closeServer(receiver) }
    await using coord = await joinEnsemble({ listen: { port: 0 }, storage: 'memory', valueEncoding: 'json' })
    await using page = await serveOperatorPage(coord, { port: 0 })
    const hooks = coord.jobs<string>('hooks')
    await hooks.work(async (path, run) => {
      const response = await fetch(`http://127.0.0.1:${port}${path}`, { method: 'POST', signal: run.signal })
      if (response.status === 429) run.retryAfter(Number(response.headers.get('retry-after')) * 1000)
    })
    const began = Date.now()
    const job = await hooks.submit('/acme', { id: 'order-1', group: 'acme' })
    await hooks.submit('/globex', { group: 'globex', delayMs: 3_600_000 })
    await until('the group waits', async () => (await hooks.group('acme').status()).heldUntil !== undefined)

    const ask = async <T>(query: string): Promise<T> => (await fetch(`${page.url}?ask=${query}`)).json() as Promise<T>
    const view = await ask<JobsView>('jobs&name=hooks&group=acme')
    const [{ until: end = 0, ...trouble } = assert.fail()] = view.groups?.[0]?.troubles ?? []
    const text = 'job order-1 has called retryAfter'
    assert.deepEqual(trouble, { kind: 'blocked', severity: 'warning', text, job: 'order-1' })
    assert.ok(end >= began + 3_599_000)
    assert.deepEqual(
      [
        view.waits[0]?.group,
        (await ask<GroupsView>('groups&name=hooks&trouble=blocked')).groups.map(({ name }) => name),
      ],
      ['acme', ['acme']],
    )
    assert.match(JSON.stringify(await ask('groups&name=hooks&trouble=sad')), /trouble must be one of/)

    const cli = (...words: string[]) => runCli(['jobs', ...words], { COORD_PEERS: coord.member.address })
    assert.match((await cli()).error, /^hooks: 1 group is blocked: acme \(job order-1 has called retryAfter\), until /m)
    const { out } = await cli('hooks', '--groups', '--trouble', 'any')
    assert.match(out, /^acme .*retryAfter, until /m)
    assert.doesNotMatch(out, /globex/)
    assert.match((await cli('hooks')).out, /^WAITING +GROUP .*\norder-1 +acme /m)
    assert.match((await cli('hooks', '--groups', '--trouble', 'sad')).error, /--trouble must be one of/)

    isOverloaded = false
    await cli('hooks', 'resume', '--group', 'acme')
    await job.result()
    assert.equal((await cli()).error, '')
  })
})

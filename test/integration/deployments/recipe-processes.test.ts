/** Real processes contend for a lock while one holder is stopped and another blocks its event loop. */
import assert from 'node:assert/strict'
import type { ChildProcess } from 'node:child_process'
import { built } from '../../support/bundle.ts'
import { Children, startProgram } from '../../support/children.ts'
import { freePorts } from '../../support/free-ports.ts'
import type { Contending, Term } from '../processes/contender.ts'
import { until } from '../sockets/fixture.ts'

const script = await built('test/integration/processes/contender.ts')
const sessionTimeoutMs = 4000
const names = Array.from({ length: 8 }, (_, index) => `contender-${index}`)

describe('a lock contended by eight processes', () => {
  it('preserves mutual exclusion and increasing fencing tokens while one holder is suspended and another hangs', async () => {
    const ports = await freePorts(names.length)
    const peers = ports.slice(0, 3).map((port) => `ws://127.0.0.1:${port}`)
    const terms: Term[] = []
    const failures: string[] = []
    let staying = false
    await using all = new Children()
    const children = names.map((name, index): ChildProcess => {
      const child = all.add(startProgram(script))
      child.on('message', (message: { term?: Term; failed?: string; staying?: string }) => {
        if (message.term !== undefined) terms.push(message.term)
        if (message.failed !== undefined) failures.push(message.failed)
        if (message.staying !== undefined) staying = true
      })
      child.on('exit', (code) => {
        if (code !== null) failures.push(`${name} ended with ${code}`)
      })
      const trouble = index === 6 ? { stay: true } : index === 7 ? { blockMs: 5000 } : {}
      child.send({ name, port: ports[index] as number, peers, sessionTimeoutMs, ...trouble } satisfies Contending)
      return child
    })
    const [stopped, hung] = names.slice(6) as [string, string]
    const waitFor = (isTrue: () => boolean): Promise<boolean> =>
      until(
        String(isTrue),
        () => {
          assert.deepEqual(failures, [])
          return isTrue()
        },
        240_000,
      )
    await waitFor(() => staying)
    children[6]?.kill('SIGSTOP')
    const before = terms.length
    await waitFor(() => terms.slice(before).filter(({ name }) => name !== stopped).length >= 8)
    children[6]?.kill('SIGCONT')
    const third = (of: string): Term | undefined => terms.find(({ name, third }) => third && name === of)
    await waitFor(() => third(stopped) !== undefined && third(hung) !== undefined)
    await waitFor(() => names.every((name) => terms.filter((term) => term.name === name).length >= 4))
    assert.equal(third(stopped)?.lost, true)
    assert.equal(third(hung)?.lost, true)
    terms.sort((one, other) => one.from - other.from)
    for (const [index, term] of terms.entries()) {
      const last = terms[index - 1]
      if (last === undefined) continue
      assert.ok(last.heldAt <= term.from, `${last.name} and ${term.name} held it at once`)
      assert.ok(BigInt(last.token) < BigInt(term.token), `the token of ${term.name} is not larger`)
    }
    console.log(`      ${terms.length} terms`)
  })
})

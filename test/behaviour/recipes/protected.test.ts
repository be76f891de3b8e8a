/**
 * Recipes whose nodes have an ACL. An unauthenticated session can neither release their locks nor change their items.
 */

import assert from 'node:assert/strict'
import { type AclEntry, type Client, CREATOR_ALL_ACL } from 'embedded-coord'
import type { Held, Lock } from 'embedded-coord/recipes'
import * as recipes from 'embedded-coord/recipes'
import { codeOf } from '../../support/outcomes.ts'
import { entityOptions } from '../../support/public-calls.ts'
import { joinEnsemble } from '../modes/mode.ts'

const acl = CREATOR_ALL_ACL
type Texts = Client<string>
interface Options {
  readonly acl?: readonly AclEntry[]
}

/** Asserts that every node created by the recipes rejects an unauthenticated session. */
async function refusesGuests(coord: Texts, root: string): Promise<void> {
  const guest = await coord.openSession()
  const paths: string[] = []
  const walk = async (path: string): Promise<void> => {
    for (const name of (await coord.getChildren(path)).children) {
      paths.push(`${path}/${name}`)
      await walk(`${path}/${name}`)
    }
  }
  await walk(root)
  assert.ok(paths.length >= 10, `${paths.length} nodes`)
  for (const path of paths) {
    assert.equal(await codeOf(guest.getData(path)), 'COORD_NO_AUTH', path)
    assert.equal(await codeOf(guest.setData(path, 'changed')), 'COORD_NO_AUTH', path)
    const parent = path.slice(0, path.lastIndexOf('/'))
    if (parent !== root) assert.equal(await codeOf(guest.delete(path)), 'COORD_NO_AUTH', path)
  }
}

async function useAll(coord: Texts, options: Options | undefined): Promise<Lock> {
  const held = await coord.lock('/locks/ledger', options)
  assert.equal(held.held, true)
  await coord.queue('/mails', options).put('first')
  await coord.priorityQueue('/urgent', options).put('second', { priority: 1 })
  await coord.semaphore('/permits', 2, options).acquire()
  await coord.counter('/visits', options).add(1)
  await coord.names('/names', options).bind('one', 'other')
  await coord.group('/crew', options).join('ann')
  await coord.workers('/tasks', options).submit('resize')
  await coord.entities('/rooms', { ...entityOptions, ...options })
  assert.equal(await coord.claim('nightly', options), true)
  const elected = new Promise<Held>((resolve) => {
    coord.elect('/leader', { onElected: resolve, ...options })
  })
  assert.equal((await elected).held, true)
  const item = await coord.queue('/mails', options).take()
  assert.equal(item.value, 'first')
  return held
}

describe('recipe access control @slow', () => {
  for (const where of ['of each recipe', 'of a namespace', 'passed to joinEnsemble()']) {
    it(`enforces the ACL ${where}, rejecting unauthenticated sessions and admitting authenticated sessions`, async () => {
      const recipeAcl = where === 'passed to joinEnsemble()' ? acl : undefined
      await using coord = await joinEnsemble({ valueEncoding: 'utf8', recipeAcl })
      const client = coord.namespace<string>('/app', { recipeAcl: where === 'of a namespace' ? acl : undefined })
      const options = where === 'of each recipe' ? { acl } : undefined
      await coord.addAuth('digest', 'orders:a password')
      const held = await useAll(client, options)
      await refusesGuests(coord, '/app')
      await held.release()
      assert.notEqual(await client.tryLock('/locks/ledger', options), undefined)
    })
  }

  it('accepts an `acl` option in the standalone recipe functions, and rejects an invalid ACL', async () => {
    await using coord = await joinEnsemble({ valueEncoding: 'utf8' })
    await coord.addAuth('digest', 'orders:a password')
    const lock = await recipes.lock(coord, '/ledger', { acl })
    const guest = await coord.openSession()
    assert.equal(await codeOf(guest.getData(lock.path)), 'COORD_NO_AUTH')
    await assert.rejects(coord.lock('/other', { acl: 'cdrwa' as never }), TypeError)
    assert.throws(() => coord.queue('/mails', { ACL: acl } as never), /did you mean 'acl'/)
    assert.throws(() => recipes.queue(coord, '/mails', 5 as never), TypeError)
  })
})

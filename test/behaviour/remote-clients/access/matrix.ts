/**
 * Runs one column of the access matrix: every call, by one kind of client. Each outcome is searched for the tenant's
 * values, and the tenant's nodes are compared before and after each call that must not change them.
 */
import { inspect } from 'node:util'
import type { Client, Coord } from '../../../../lib/index.ts'
import { type Call, callsByEffect } from './calls.ts'
import { acl, limit, populate, root, secret, type TenantData } from './tenant-data.ts'

export interface Column {
  readonly coord: Coord<unknown>
  /** A client that sees the tenant's root as `/`, unless it has its own. */
  readonly client: Client<unknown>
  readonly may: 'write' | 'write within a full quota' | 'read' | 'nothing'
  /** Resolves when a call is to be aborted. A forbidden call may wait forever. */
  readonly patience: () => Promise<void>
}

async function stateOf({ operating }: Coord<unknown>, owner: Client<unknown>): Promise<string> {
  const lines = [`${(await owner.rateLimit('r', limit).status('key')).remaining}`]
  const paths = [root, `/zookeeper/quota${root}`]
  for (const path of paths) {
    const { mode, stat } = operating.node(path) ?? {}
    for (const name of operating.names(path)) paths.push(`${path}/${name}`)
    // Empty containers disappear by themselves.
    if (mode !== 'container' || stat?.numChildren !== 0) lines.push(`${path} ${stat?.mzxid} ${stat?.aversion}`)
  }
  return lines.sort().join()
}

async function outcomeOf(call: Call, { client, patience }: Column, data: TenantData) {
  const controller = new AbortController()
  void patience().then(() => controller.abort())
  try {
    return { value: await call(client, { signal: controller.signal }, data) }
  } catch (error) {
    return { error }
  }
}

/** Resolves with a line for each call whose outcome is wrong. */
export async function faultsOf(column: Column): Promise<string[]> {
  const { coord, client, may } = column
  await coord.addAuth('digest', 'owner:pw')
  await coord.create('/tenants')
  await coord.create(root, undefined, { acl })
  const owner = coord.namespace(root, { recipeAcl: acl })
  const data = await populate(owner)
  const [mayWrite, isFull] = [may.startsWith('write'), may === 'write within a full quota']
  // A writer may delete only its own quota.
  await (mayWrite ? client : owner).setQuota('/node', { hardCount: 50 })
  if (isFull) await coord.setQuota(root, { hardCount: 1, hardBytes: 1 })
  const faults: string[] = []
  for (const [effect, calls] of Object.entries(callsByEffect))
    for (const [name, call] of Object.entries(calls)) {
      const lacksRoom = isFull && effect === 'grows'
      const isAllowed = effect === 'shows' || effect === 'reads' ? may !== 'nothing' : mayWrite && !lacksRoom
      const before = mayWrite || (await stateOf(coord, owner))
      const outcome = await outcomeOf(call, column, data)
      const hasSecret = inspect(outcome, { depth: 9 }).includes(secret)
      const checks = {
        fails: isAllowed && 'error' in outcome,
        'shows no value': isAllowed && effect === 'shows' && !hasSecret,
        'shows a value': may === 'nothing' && hasSecret,
        'changes the tenant': !mayWrite && before !== (await stateOf(coord, owner)),
        'exceeds the quota': lacksRoom && !('error' in outcome),
        'is misused': outcome.error instanceof TypeError,
      }
      for (const [fault, applies] of Object.entries(checks))
        if (applies) faults.push(`${name} ${fault}: ${String(outcome.error)}`)
    }
  return faults
}

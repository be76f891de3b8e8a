/** Configurations whose keys have ACLs, used by a team that is admitted at the start or during a rollout. */
import type { Client, TreeCache } from '../../../lib/index.ts'
import { deploy } from '../disruptions.ts'
import { resultOf, type Scenario } from '../scenario.ts'

const everyone = { percent: 100 }

const actions: Record<string, (tree: TreeCache<unknown>) => Promise<unknown>> = {
  'publishes a key of the rollout': (tree) => tree.publish({ a: 4 }),
  'publishes another key': (tree) => tree.publish({ c: 4 }),
  'narrows the rollout': (tree) => tree.widenRollOut({ percent: 0 }),
  'replaces the rollout': (tree) => tree.rollOut({ b: 4 }, everyone),
  'completes the rollout': (tree) => tree.completeRollOut(),
  'cancels the rollout': (tree) => tree.cancelRollOut(),
  'rolls back': (tree) => tree.rollback(0),
}

/** The team's user names for the keys `a` and `b`. */
const teams = { 'one identity': ['ann', 'ann'], 'one identity per key': ['ann', 'bob'] } as const

/** A team uses the root's value, and may not read the key below it. */
function* rootScenarios(): Iterable<Scenario> {
  for (const admitted of ['at the start', 'during the rollout'])
    for (const candidates of [{ a: 3 }, { '': 3, a: 3 }])
      yield {
        name: `only the root | admitted ${admitted} | rollout ${'' in candidates ? 'with' : 'without'} the root`,
        async run(api, { seed }) {
          await using deployment = await deploy(api, seed, 'embedded')
          const [owner, team] = [deployment.coord, deployment.peer] as [Client<unknown>, Client<unknown>]
          const program = async () => {
            await owner.addAuth('digest', 'owner:pw')
            await owner.create('/c', 1, { acl: admitted === 'at the start' ? api.OPEN_ACL : api.CREATOR_ALL_ACL })
            await owner.create('/c/a', 1, { acl: api.CREATOR_ALL_ACL })
            const tree = await owner.treeCache('/c')
            await tree.publish({ a: 2 })
            await tree.rollOut(candidates, everyone)
            await owner.setAcl('/c', api.OPEN_ACL)
            await team.sync()
            const cache = await team.cache('/c')
            const before = String(cache.value)
            const result = await resultOf(() => cache.set(4))
            await deployment.ensemble.sleep(500)
            const revisions = (await cache.revisions()).map(({ keys }) => keys).join()
            return { before, result, after: String(cache.value), owner: tree.entries().join(), revisions }
          }
          return { results: await deployment.ensemble.until(program()) }
        },
      }
}

export function* scenarios(): Iterable<Scenario> {
  yield* rootScenarios()
  for (const [teamName, users] of Object.entries(teams))
    for (const admitted of ['at the start', 'during the rollout'])
      for (const [actionName, action] of Object.entries(actions))
        yield {
          name: `${teamName} | admitted ${admitted} | ${actionName}`,
          isSample: admitted === 'during the rollout' && actionName === 'rolls back',
          async run(api, { seed }) {
            await using deployment = await deploy(api, seed, 'embedded')
            const [owner, team] = [deployment.coord, deployment.peer] as [Client<unknown>, Client<unknown>]
            const aclOf = (...names: string[]) =>
              names.map((name) => ({ scheme: 'digest', id: api.digestId(name, 'pw'), permissions: 'cdrwa' }))
            const admit = async () => {
              await owner.setAcl('/c/a', aclOf('owner', users[0]))
              await owner.setAcl('/c/b', aclOf('owner', users[1]))
            }
            const program = async () => {
              await owner.addAuth('digest', 'owner:pw')
              for (const user of users) await team.addAuth('digest', `${user}:pw`)
              await owner.create('/c')
              for (const key of ['a', 'b']) await owner.create(`/c/${key}`, 1, { acl: aclOf('owner') })
              if (admitted === 'at the start') await admit()
              const ownerTree = await owner.treeCache('/c')
              await ownerTree.publish({ a: 2, b: 2 })
              await ownerTree.rollOut({ a: 3, b: 3 }, everyone)
              if (admitted !== 'at the start') await admit()
              await team.sync()
              const tree = await team.treeCache('/c')
              const before = tree.entries().join()
              const result = await resultOf(() => action(tree))
              await deployment.ensemble.sleep(500)
              const revisions = (await tree.revisions()).map(({ number }) => number).join()
              return { before, result, after: tree.entries().join(), owner: ownerTree.entries().join(), revisions }
            }
            return { results: await deployment.ensemble.until(program()) }
          },
        }
}

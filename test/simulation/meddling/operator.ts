/** An operator who changes the nodes of recipes at random. */
import { type Client, OPEN_ACL } from '../../../lib/index.ts'
import type { Random } from '../../../lib/testing/random.ts'

type Tree = Client<Uint8Array>

const modes = [
  {},
  { mode: 'ephemeral' },
  { mode: 'container' },
  { mode: 'persistent-ttl', ttlMs: 400 },
  { mode: 'persistent-sequential' },
] as const

async function childrenOf(tree: Tree, path: string): Promise<string[]> {
  const { children } = await tree.getChildren(path).catch(() => ({ children: [] }))
  return children.map((name) => `${path === '/' ? '' : path}/${name}`).filter((child) => child !== '/zookeeper')
}

/** Lists a node and its readable descendants, parents first. */
async function subtreeOf(tree: Tree, path: string): Promise<string[]> {
  const below = await Promise.all((await childrenOf(tree, path)).map((child) => subtreeOf(tree, child)))
  return [path, ...below.flat()]
}

export class Operator {
  /** Whether `restrict` has made a worker's inbox unreadable, so that the worker can miss its deletion. */
  hasHiddenInbox = false
  readonly #random: Random
  readonly #limited = new Set<string>()

  constructor(random: Random) {
    this.#random = random
  }

  /** Deletes, protects or limits a node. Every recipe must recover from that, once `lift` has been called. */
  async restrict(tree: Tree): Promise<void> {
    const random = this.#random
    // A parent job can wait forever if its history is deleted.
    const path = await this.#pick(tree, (child) => !child.endsWith('/steps'))
    const kind = random.pick(['delete', 'protect', 'limit'])
    if (kind === 'delete') await tree.delete(path, { recursive: true })
    else if (kind === 'protect') {
      const permissions = random.pick(['a', 'ra', 'cra', 'dra', 'rwa', 'cdra', 'cdwa'])
      await tree.setAcl(path, [{ scheme: 'world', id: 'anyone', permissions }])
      this.hasHiddenInbox ||= /\/inbox\/[^/]+$/.test(path) && !permissions.includes('r')
    } else {
      this.#limited.add(path)
      await tree.setQuota(
        path,
        random.pick([{ hardCount: random.between(1, 30) }, { hardBytes: random.between(0, 3000) }]),
      )
    }
  }

  /** Overwrites, replaces or copies a node, or gives it a child. Returns the node's path. */
  async corrupt(tree: Tree): Promise<string> {
    const random = this.#random
    const [path, other] = [await this.#pick(tree), await this.#pick(tree)]
    const data = random.pick([undefined, new Uint8Array(random.between(0, 700)), (await tree.getData(other)).data])
    const name = random.pick(['x', 'run', 'items', 'steps', 'inbox', 'ended', 'taken', '0', other.split('/').at(-1)])
    const deletions = async (top: string) =>
      (await subtreeOf(tree, top)).reverse().map((node) => ({ type: 'delete', path: node }) as const)
    const copyOver = async (target: string): Promise<unknown> => {
      const copy = async (node: string) =>
        ({ type: 'create', path: target + node.slice(path.length), data: (await tree.getData(node)).data }) as const
      const copies = await Promise.all((await subtreeOf(tree, path)).map(copy))
      const failure = random.chance(0.3) ? [{ type: 'check', path: '/nowhere' } as const] : []
      return tree.multi([...(await deletions(target)), ...copies, ...failure])
    }
    await random.pick<() => Promise<unknown>>([
      () => tree.setData(path, data),
      () => tree.create(`${path}/${name}`, data, random.pick(modes)),
      async () => tree.multi([...(await deletions(path)), { type: 'create', path, data, ...random.pick(modes) }]),
      () => copyOver(path),
      () => copyOver(other),
    ])()
    return path
  }

  /** Removes all quotas and ACLs, including the ACLs that recipes have copied to other nodes. */
  async lift(tree: Tree): Promise<void> {
    await Promise.allSettled([...this.#limited].map((path) => tree.deleteQuota(path)))
    const open = async (path: string): Promise<void> => {
      if ((await tree.getAcl(path)).acl[0]?.permissions !== 'cdrwa') await tree.setAcl(path, OPEN_ACL)
    }
    // Each round reveals the nodes below those that it has opened.
    for (let round = 0; round < 4; round++) await Promise.allSettled((await subtreeOf(tree, '/')).map(open))
  }

  async #pick(tree: Tree, isAllowed = (_path: string) => true): Promise<string> {
    let path = this.#random.pick(['/', '/jobs'])
    for (let depth = this.#random.between(1, 5); depth > 0; depth--) {
      const children = (await childrenOf(tree, path)).filter(isAllowed)
      if (children.length > 0) path = this.#random.pick(children)
    }
    return path
  }
}

/** Compares a command's contract (core/tree/command-contract.ts) with what its entry has really changed. */
import assert from 'node:assert/strict'
import { contractOf } from '../../../lib/core/contracts.ts'
import type { DataTree } from '../../../lib/core/tree/data-tree.ts'
import { type DecisionAnswer, type DecisionRequest, decisions, visitLeaves } from '../../../lib/core/tree/decisions.ts'
import { parentOf } from '../../../lib/core/tree/path.ts'
import type { SessionId } from '../../../lib/core/tree/session-id.ts'
import { walk } from '../../unit/core/tree/state.ts'

const textOf = (data: Uint8Array | undefined): string => Buffer.from(data ?? []).toString('latin1')
const isAtOrBelow = (path: string, root: string): boolean => path === root || path.startsWith(`${root}/`)

/** The dispatcher may change a job queue after any entry. */
const isDispatched = (path: string): boolean => isAtOrBelow(path, '/jobs')

const nodesOf = (tree: DataTree) =>
  new Map(
    Array.from(walk(tree, '/'), ({ path, node }) => [
      path,
      { ...node.stat(), isExpiring: node.mode === 'ttl', data: textOf(node.data) },
    ]),
  )

function valuesIn(part: 'request' | 'answer', message: DecisionRequest | DecisionAnswer): string[] {
  const values: string[] = []
  visitLeaves(decisions[message.of][part], message, (leaf) => {
    if (leaf instanceof Uint8Array && leaf.length > 0) values.push(textOf(leaf))
  })
  return values
}

/** Create it before the entry is applied. `root` is that of a confined client. */
export class ContractCheck {
  readonly #before: ReturnType<typeof nodesOf>
  readonly #path: string
  readonly #request: DecisionRequest
  readonly #root: string | undefined

  constructor(tree: DataTree, path: string, request: DecisionRequest, root: string | undefined) {
    this.#before = nodesOf(tree)
    this.#path = path
    this.#request = request
    this.#root = root
  }

  /** Asserts every part of the contract. */
  finish(tree: DataTree, session: SessionId, answer: DecisionAnswer | undefined): void {
    const [before, after, path, request] = [this.#before, nodesOf(tree), this.#path, this.#request]
    const contract = contractOf(request)
    const check = (isTrue: boolean, fault: string): void => assert.ok(isTrue, `${request.of} at ${path} ${fault}`)
    const stored = [...after].filter(([name, { mzxid }]) => before.get(name)?.mzxid !== mzxid).map(([name]) => name)
    const created = stored.filter((name) => before.get(name)?.czxid !== after.get(name)?.czxid)
    // Any entry may delete expired nodes.
    const deleted = [...before].filter(([name, node]) => !after.has(name) && !node.isExpiring).map(([name]) => name)
    const changed = [...stored, ...deleted].filter((name) => !isDispatched(name))

    for (const name of created)
      if (after.get(name)?.ephemeralOwner === session)
        check(contract.createsEphemeral(request), `created the ephemeral node ${name}`)
    if (this.#root !== undefined) check(!created.includes(this.#root), "created its client's root")

    let optionalFields = 0
    visitLeaves(decisions[request.of].request, request, (_, kind) => {
      if (kind.endsWith('?')) optionalFields += 1
    })
    check(contract.addedFields(request) <= optionalFields, 'exempts required fields from the size limit')

    const audited = contract.audited(path, request, answer)
    check(audited.length > 0, 'is not audited')
    if (audited.every(({ type }) => type === 'check'))
      check(changed.length === 0, `is audited as a read: ${changed.join()}`)
    if (answer === undefined) return

    const written = contract.written(path, request, answer)
    if (written === 'subtree') for (const name of changed) check(isAtOrBelow(name, path), `changed ${name}`)
    else if (written !== 'internal') {
      // A later write of the same request may undo an earlier one.
      for (const write of new Map(
        written.filter((each) => !isDispatched(each.path)).map((each) => [each.path, each]),
      ).values()) {
        const node = after.get(write.path)
        const isDone = write.type === 'delete' ? node === undefined : stored.includes(write.path)
        check(isDone && (write.zxid ?? node?.mzxid) === node?.mzxid, `did not ${write.type} ${write.path}`)
      }
      const isNamed = (name: string): boolean => written.some((write) => isAtOrBelow(write.path, name))
      for (const name of changed) check(isNamed(name), `changed ${name} without naming it`)
    }

    const revealed = contract.revealed(request).map(({ name }) => `${path}/${name}`)
    const sent = valuesIn('request', request)
    for (const value of valuesIn('answer', answer).filter((each) => !sent.includes(each))) {
      const sources = [...before].filter(
        ([name, { data }]) => data === value && name !== '/' && parentOf(name) === path,
      )
      if (sources.length > 0) check(revealed.length > 0, `revealed the data of ${sources.map(([name]) => name).join()}`)
    }
  }
}

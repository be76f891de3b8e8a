/** Checks the records of a run against the guarantees of a session. It knows only what the public API has returned. */
import assert from 'node:assert/strict'
import { inspect } from 'node:util'
import { History, lastIndexWhere, type Report, type State } from './history.ts'
import { isAnswer, type Observed, observedBy } from './observed.ts'
import type { Run, StoredNode } from './records.ts'
import { checkEphemerals, checkReads, checkSettleOrder, checkWrites } from './rules/calls.ts'
import { checkRecipes } from './rules/recipes.ts'
import { checkStream, checkWatches } from './rules/watches.ts'

/** The broken rules, each with its first example. */
export type Violations = Map<string, unknown>

export function violationsOf({ logs, tree }: Run): Violations {
  const violations: Violations = new Map()
  const reportOf =
    (client?: string): Report =>
    (rule, example) => {
      if (!violations.has(rule)) violations.set(rule, { client, example })
    }
  const history = new History(Object.values(logs), reportOf())
  const stored = new Map(tree.map((node) => [node.path, node]))
  checkHistory(history, stored, reportOf())
  const clients = Object.entries(logs).map(([name, records]) => observedBy(name, records, history))
  const completedBefore = completionsOf(clients)
  const survivors = new Map(clients.flatMap(({ name, end }) => (end === undefined ? [] : [[name, end.views] as const])))
  for (const client of clients) {
    const report = reportOf(client.name)
    for (const record of client.records) if (record.type === 'fault') report(record.what, record)
    checkWrites(client, history, report)
    checkReads(client, history, completedBefore, report)
    checkSettleOrder(client, report)
    checkEphemerals(client, history, stored, report)
    checkWatches(client, history, report)
    for (const stream of ['all', 'persistent'] as const) checkStream(client, stream, history, report)
    checkRecipes(client, { history, stored, survivors, report })
  }
  return violations
}

/** Fails if a rule is broken. */
export function assertRules(run: Run): void {
  const broken = [...violationsOf(run)]
  assert.ok(broken.length === 0, inspect(new Map(broken), { depth: 5 }))
  const results = Object.values(run.logs).flatMap((records) => records.filter(({ type }) => type === 'result'))
  assert.ok(results.length > 100, `only ${results.length} calls have settled`)
}

/** Fails unless a session was lost, and the next one continued its persistent watches without a gap. */
export function assertReplayed({ logs }: Run): void {
  const types = new Set(Object.values(logs).flatMap((records) => records.map(({ type }) => type)))
  assert.deepEqual({ lost: types.has('lost'), gap: types.has('gap') }, { lost: true, gap: false })
}

/** Fails if a client that ran to the end had a call fail or a watch report a gap. */
export function assertUndisturbed({ logs }: Run): void {
  const records = Object.values(logs)
    .filter((log) => log.some(({ type }) => type === 'end'))
    .flat()
  const isDisturbed = records.filter(
    (record) => record.type === 'gap' || (record.type === 'result' && !isAnswer(record)),
  )
  assert.deepEqual(isDisturbed.slice(0, 3), [])
}

function checkHistory(history: History, stored: ReadonlyMap<string, StoredNode>, report: Report): void {
  for (const [token, positions] of history.tokens) if (positions.size > 1) report('write is applied twice', token)
  for (const path of new Set([...stored.keys(), ...history.paths])) {
    const { isMissing, version, data } = history.statesOf(path).at(-1) as State
    const node = stored.get(path)
    // The empty parents of recipes may be deleted at any time.
    if (path.startsWith('/t/x/') && (isMissing || node === undefined)) continue
    const isSame = isMissing ? node === undefined : node?.version === version && node?.data === data
    if (!isSame) report('final tree differs from the history', path)
  }
}

/** Returns a function that yields the highest position whose write had completed before a time. */
function completionsOf(clients: readonly Observed[]): (at: number) => number {
  const completions = clients
    .flatMap(({ calls }) => calls)
    .flatMap(({ result, position }) =>
      result && !result.code && position !== undefined ? [{ at: result.at, position }] : [],
    )
    .sort((a, b) => a.at - b.at)
  const marks = [{ at: Number.NEGATIVE_INFINITY, position: 0 }]
  for (const completion of completions) if (completion.position > (marks.at(-1)?.position ?? 0)) marks.push(completion)
  return (at) => marks[lastIndexWhere(marks, (mark) => mark.at < at)]?.position ?? 0
}

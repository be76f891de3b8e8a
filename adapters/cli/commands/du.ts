/** The `du` command, which shows what fills the tree. */
import type { Run } from '../command.ts'
import { plural, safe, table } from '../text.ts'

/** The member visits every node of the subtree, and lets its other work run first. */
const usageTimeoutMs = 300_000

export const du: Run = async ({ args: [path = '/'], ensemble, json, print, note }) => {
  const { address } = await ensemble.bestToRead(note)
  const usage = await ensemble.requestWithin(usageTimeoutMs, address, 'usage', path)
  if (json) return print(JSON.stringify(usage))
  const { children, total, nodes, bytes, unreadable } = usage
  const rows = children.map((child) => [`${child.bytes}`, `${child.nodes}`, child.path])
  if (rows.length > 0) print(table(['BYTES', 'NODES', 'PATH'], rows))
  if (total > rows.length) print(`and ${plural(total - rows.length, 'more subtree')}`)
  print(`total of ${safe(path)}: ${plural(bytes, 'byte')} in ${plural(nodes, 'node')}`)
  if (unreadable > 0)
    note(`no permission to read ${plural(unreadable, 'node')}, whose values and descendants are not counted`)
}

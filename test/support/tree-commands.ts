/** Runs the commands that read a tree through any client, as `--url` does, without a process or a socket. */
import type { Invocation, Run } from '../../adapters/cli/command.ts'
import { ls, tree } from '../../adapters/cli/commands/tree.ts'
import { servedMember } from '../../adapters/cli/served.ts'
import type { Client } from '../../lib/index.ts'

type Method = 'children' | 'node'

/** Resolves with the printed lines. Each request waits for `beforeRequest`. */
type TreeCommand = (
  client: Client,
  path: string,
  beforeRequest?: (method: Method, path: string) => unknown,
) => Promise<string[]>

const commandOf =
  (run: Run, flags: Invocation['flags']): TreeCommand =>
  async (client, root, beforeRequest) => {
    const member = servedMember(client.namespace('/', { valueEncoding: 'view' }), 'member', () => {})
    const ensemble = {
      bestToRead: async () => ({ address: 'member' }),
      async request(_address: string, method: Method, path: string, part?: object) {
        await beforeRequest?.(method, path)
        return member.request(3000, method, path, part)
      },
    }
    const lines: string[] = []
    await run({
      args: [root],
      flags,
      ensemble,
      print: (text: string) => lines.push(...text.split('\n')),
    } as unknown as Invocation)
    return lines
  }

export const printTree: TreeCommand = commandOf(tree, {})
export const listRecursively: TreeCommand = commandOf(ls, { recursive: true })

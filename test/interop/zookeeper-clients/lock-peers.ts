/** Java and Python processes that set up a lock with the manual's code, and answer one command per line. */
import assert from 'node:assert/strict'
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { createInterface } from 'node:readline'
import { snippetOf } from '../../repo/docs/pages.ts'
import { outputOf, stop } from '../../support/children.ts'
import { TempFolder } from '../../support/temp-folder.ts'

const jars = ['curator-recipes', 'curator-framework', 'curator-client', 'zookeeper', 'guava', 'slf4j-api']
export const curatorClassPath: string = jars.map((jar) => `/usr/share/java/${jar}.jar`).join(':')

export class LockPeer implements AsyncDisposable {
  readonly #folder = new TempFolder()
  readonly #child: ChildProcessWithoutNullStreams
  readonly #lines: AsyncIterator<string>
  readonly #output: () => string

  constructor(command: string, args: readonly string[], file: string, source: string) {
    writeFileSync(this.#folder.at(file), source)
    this.#child = spawn(command, [...args, this.#folder.at(file)])
    this.#output = outputOf(this.#child)
    this.#lines = createInterface({ input: this.#child.stdout })[Symbol.asyncIterator]()
  }

  /** Resolves with false if `try` does not get the lock. `add` increments `/sum` under the lock. */
  async send(command: 'acquire' | 'try' | 'release' | 'add' | 'expire'): Promise<boolean> {
    this.#child.stdin.write(`${command}\n`)
    const { done, value } = await this.#lines.next()
    assert.ok(!done, this.#output())
    return JSON.parse(value)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await stop(this.#child)
    this.#folder[Symbol.dispose]()
  }
}

export function startCurator(port: number): LockPeer {
  const client = snippetOf('docs/guides/zookeeper.md', 'Connecting Curator')
  const source = `
import org.apache.curator.framework.*;
import org.apache.curator.framework.recipes.locks.*;
import org.apache.curator.retry.*;

public class Peer {
  public static void main(String[] args) throws Exception {
    ${client.replaceAll(/[\d.]+:2181/g, `127.0.0.1:${port}`)}
    ${snippetOf('docs/guides/zookeeper.md', 'Sharing a lock with Curator')}
    for (var input = new java.util.Scanner(System.in); input.hasNext(); ) {
      boolean result = true;
      switch (input.next()) {
        case "acquire" -> mutex.acquire();
        case "try" -> result = mutex.acquire(500, java.util.concurrent.TimeUnit.MILLISECONDS);
        case "release" -> mutex.release();
        case "add" -> {
          mutex.acquire();
          int sum = Integer.parseInt(new String(client.getData().forPath("/sum")));
          Thread.sleep(5);
          client.setData().forPath("/sum", String.valueOf(sum + 1).getBytes());
          mutex.release();
        }
        case "expire" -> {
          var old = client.getZookeeperClient().getZooKeeper();
          old.getTestable().injectSessionExpiration();
          while (client.getZookeeperClient().getZooKeeper() == old) Thread.sleep(50);
          client.checkExists().forPath("/");
        }
      }
      System.out.println(result);
    }
  }
}`
  return new LockPeer('java', ['-XX:TieredStopAtLevel=1', '-cp', curatorClassPath], 'Peer.java', source)
}

/** `kind` selects one of the alternatives that the page names. */
export function startKazoo(port: number, kind = 'WriteLock'): LockPeer {
  const source = `
import json, sys, time
from kazoo.client import KazooClient

client = KazooClient("127.0.0.1:${port}/app")
client.start()
${snippetOf('docs/guides/zookeeper.md', 'Sharing a lock with kazoo').replace('WriteLock', kind)}
def add():
    with lock:
        before = int(client.get("/sum")[0])
        time.sleep(0.005)
        client.set("/sum", str(before + 1).encode())
    return True

commands = {"acquire": lock.acquire, "try": lambda: lock.acquire(blocking=False), "release": lock.release, "add": add}
for line in sys.stdin:
    print(json.dumps(commands[line.strip()]()), flush=True)
`
  return new LockPeer('/usr/bin/python3', [], 'peer.py', source)
}

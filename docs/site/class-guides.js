/**
 * Connects the main classes of the API reference to their guides. Each class shows an example from its guide, so the
 * example is written once, and the tests that run the guides' examples cover it.
 */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { root } from './repository.js'

/** Maps each class to its guide, and to a text that selects the example: the first code block that contains it. */
export const classGuides = new Map([
  ['Coord', ['guides/znodes-and-watches.md', 'joinEnsemble(']],
  ['Client', ['guides/remote-clients.md', 'connect(']],
  ['Session', ['guides/znodes-and-watches.md', '.openSession(']],
  ['Transaction', ['guides/znodes-and-watches.md', '.transaction(']],
  ['Watch', ['guides/znodes-and-watches.md', '.watch(']],
  ['Lock', ['guides/locks.md', 'ock(']],
  ['Semaphore', ['guides/locks.md', '.semaphore(']],
  ['Election', ['guides/leader-election.md', '.elect(']],
  ['Jobs', ['guides/jobs.md', '.jobs(']],
  ['Job', ['guides/jobs.md', '.result(']],
  ['JobRun', ['guides/durable-steps.md', '.step(']],
  ['Worker', ['guides/jobs.md', '.work(']],
  ['Schedule', ['guides/schedules.md', '.schedule(']],
  ['RateLimit', ['guides/rate-limits.md', '.rateLimit(']],
  ['KeyValue', ['guides/key-value.md', '.keyValue(']],
  ['Topic', ['guides/topics.md', '.topic(']],
  ['Queue', ['guides/queues.md', '.queue(']],
  ['Workers', ['guides/workers.md', '.workers(']],
  ['Entities', ['guides/entities.md', '.entities(']],
  ['Cache', ['guides/configuration.md', '.cache(']],
  ['TreeCache', ['guides/configuration.md', '.treeCache(']],
  ['Services', ['guides/service-discovery.md', '.services']],
  ['Group', ['guides/small-recipes.md', '.group(']],
  ['Barrier', ['guides/small-recipes.md', '.barrier(']],
  ['Counter', ['guides/small-recipes.md', '.counter(']],
  ['FileStorage', ['operations/storage.md', 'new FileStorage(']],
  ['TestEnsemble', ['guides/testing.md', 'createTestEnsemble(']],
])

/** Returns a Markdown link to the guide of a class, and the code block of its example. */
export function readClassGuide(name) {
  const [page, selector] = classGuides.get(name)
  const text = readFileSync(join(root, 'docs', page), 'utf8')
  const block = [...text.matchAll(/^```(js|ts)[^\n]*\n(.*?)^```$/gms)].find(([, , code]) => code.includes(selector))
  if (block === undefined) throw new Error(`docs/${page} has no example with "${selector}" for ${name}`)
  const [, language, code] = block
  return { link: `[${/^# (.+)$/m.exec(text)[1]}](/${page})`, example: `\`\`\`${language}\n${code}\`\`\`` }
}

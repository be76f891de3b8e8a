/** Calls recipes as standalone functions, with both a client and a session. */
import type { Client, Coord, Session } from 'embedded-coord'
import * as recipes from 'embedded-coord/recipes'

interface Task {
  readonly what: string
}

export async function main(coord: Coord<unknown>, client: Client<Task>, session: Session<Task>): Promise<void> {
  for (const target of [client, session]) {
    const isHere: boolean = await recipes.runOnce(target, 'key', ({ signal }) => signal.aborted, { keptMs: 1000 })
    await recipes.topic(target, '/t').publish({ what: `${isHere}` })
    await using subscription: recipes.Subscription = await recipes.topic(target, '/t').subscribe((task) => task.what)
    const jobs: recipes.Jobs<Task, number> = recipes.jobs<Task, number>(target, 'jobs')
    await jobs.work(({ what }, run: recipes.JobRun) => what.length + run.attempt, { runningMax: 5 })
    const job: recipes.Job<number> = await jobs.submit({ what: 'typed' }, { id: 'one', replace: true })
    const length: number = await job.result()
    // @ts-expect-error no such value
    await jobs.submit({ who: 'ann' })
    console.log(subscription, length)
  }
  await coord.topic<Task>('/t').publish({ what: 'typed' })
  await client.topic('/t').subscribe(({ what }) => what, { onGap: () => {} })
  // @ts-expect-error no client
  await recipes.lock('/l', '/l')
}

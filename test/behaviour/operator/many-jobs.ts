/** Creates thousands of failed jobs in a few writes, by copying the record of one real failure. */
import type { Coord } from '../../../lib/index.ts'
import type { JobRun } from '../../../lib/recipes/jobs/jobs.ts'

/** The number of records per write. A write must stay under 1 MiB, and each record contains a stack trace. */
const togetherMax = 200

/** Creates a failed job for each value. */
export async function giveUp(
  coord: Coord<string>,
  name: string,
  error: string,
  values: readonly string[],
): Promise<void> {
  const [first = '', ...others] = values
  const jobs = coord.jobs(name)
  const worker = await jobs.work((_: string, run: JobRun) => {
    run.retryInMs = Number.POSITIVE_INFINITY
    throw new Error(error)
  })
  worker.on('failed', () => {})
  const job = await jobs.submit(first)
  const { id } = job
  await job.result().catch(() => {})
  await worker.close()
  if (others.length === 0) return
  const folder = `/jobs/${name}/failed`
  const { data = '' } = await coord.getData(`${folder}/${id}`)
  // The first line is the record, and the value follows it.
  const record = data.slice(0, data.indexOf('\n') + 1)
  const copies = others.map((value, index) => {
    const own = `${id.slice(0, -8)}${index.toString(16).padStart(8, '0')}`
    return { type: 'create', path: `${folder}/${own}`, data: record.replaceAll(id, own) + value } as const
  })
  for (let start = 0; start < copies.length; start += togetherMax)
    await coord.multi(copies.slice(start, start + togetherMax))
}

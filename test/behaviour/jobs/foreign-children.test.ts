/** Another program creates a node below a job. Only the child `run` is the record of the job's attempts. */
import assert from 'node:assert/strict'
import { createTestEnsemble } from '../../../lib/testing/index.ts'
import { actAsOnZooKeeper } from '../../support/zookeeper-backends.ts'

for (const usesFallbacks of [false, true])
  describe(`a foreign child of a job${usesFallbacks ? ', with the fallbacks for ZooKeeper' : ''}`, () => {
    it('does not prevent the retry', async () => {
      await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'utf8' })
      const [coord] = ensemble.coords
      if (usesFallbacks) actAsOnZooKeeper(coord)
      const jobs = coord.jobs('mails')
      const { id } = await ensemble.until(jobs.submit('annotated'))
      const attempts: number[] = []
      const worker = await ensemble.until(
        jobs.work(async (_, { attempt }) => {
          await ensemble.sleep(10)
          if (attempts.push(attempt) === 1) throw new Error('the first attempt fails')
        }),
      )
      await ensemble.until(new Promise((resolve) => worker.on('failed', resolve)))
      const note = await ensemble.until(coord.create(`/jobs/mails/items/${id}/note`))
      await ensemble.advance(10)
      await ensemble.until(coord.delete(note))
      await ensemble.advance(5000)
      assert.deepEqual(attempts, [1, 2])
    })
  })

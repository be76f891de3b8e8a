import assert from 'node:assert/strict'
import { Deployment } from '../../support/deployment.ts'

describe('a founder whose first commit fails during the bootstrap', () => {
  for (const name of 'abc')
    it(`begins again, and is not taken for one whose store was deleted (${name})`, async () => {
      await using deployment = new Deployment()
      const started = Promise.all(['a', 'b', 'c'].map((each) => deployment.launch(each, 'a b c')))
      const { disk } = deployment.machine(name)
      disk.syncMs = () => 300
      let failures = 0
      disk.onFailed = () => void failures++
      disk.failNextCommit()
      await deployment.until(started)
      await deployment.until(deployment.coord(name).create('/a'))
      assert.equal(failures, 1)
    })
})

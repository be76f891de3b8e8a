/** A Mocha root hook that ends the run at the first failing test, with an exit code that tells why it failed. */
import { isFailedCheck, killedCode } from './verdict.ts'

export const mochaHooks = {
  afterEach(this: Mocha.Context): void {
    const test = this.currentTest
    if (test?.state === 'failed') process.exit(isFailedCheck(test.err) ? killedCode : 1)
  },
}

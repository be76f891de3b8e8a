/**
 * Keeps the file operations of the test process in libuv's thread pool, except under `blockPool`. On a loaded machine,
 * they would sometimes move to a disk thread, which does not see the faults that tests inject into `node:fs`.
 */
import { setProbing } from '../../lib/system/thread-pool.ts'

setProbing(false)

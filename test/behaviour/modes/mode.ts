/**
 * Selects the deployment mode for tests. Tests that create their ensembles through this module can run in every mode:
 * `MEMBER=remote npx mocha test/behaviour/locks/lock.test.ts`, or `MEMBER=thread`. By default, clients call the
 * member on their own event loop.
 */
import { joinEnsemble as joinHere } from '../../../lib/index.ts'
import { joinWith } from '../../../lib/join/start-member.ts'
import { SystemEntropy } from '../../../lib/runtime/system-entropy.ts'
import { SystemClock } from '../../../lib/runtime/time/system-clock.ts'
import { createTestEnsemble as createHere } from '../../../lib/testing/index.ts'
import { TestEnsemble } from '../../../lib/testing/test-ensemble.ts'
import type { WorldOptions } from '../../../lib/testing/world.ts'
import { overFrames } from './over-frames.ts'
import { overThread } from './over-thread.ts'

const sessionFactories = {
  here: undefined,
  /** Clients reach the member over a framed connection, like remote clients and non-host processes. */
  remote: overFrames,
  thread: overThread,
} as const

function isMode(name: string): name is keyof typeof sessionFactories {
  return Object.hasOwn(sessionFactories, name)
}

const name = process.env['MEMBER'] ?? 'here'
if (!isMode(name)) throw new TypeError(`MEMBER must be one of ${Object.keys(sessionFactories).join(', ')}, not ${name}`)

/** The options that apply the selected deployment mode, for tests that build their own worlds. */
export const deploymentMode: Pick<NonNullable<WorldOptions['inner']>, 'sessionFactoryFor'> = {
  sessionFactoryFor: sessionFactories[name],
}

/** `createTestEnsemble` from `embedded-coord/testing`, in the selected deployment mode. */
export const createTestEnsemble: typeof createHere = async (options) => {
  if (deploymentMode.sessionFactoryFor === undefined) return createHere(options)
  return TestEnsemble.create(options ?? {}, deploymentMode) as never
}

/** `joinEnsemble` from `embedded-coord`, in the selected deployment mode. */
export const joinEnsemble: typeof joinHere = ((options = {}) => {
  if (name === 'here') return joinHere(options)
  if (name === 'thread') return joinHere({ ...options, thread: true })
  return joinWith(options, { ...deploymentMode, clock: new SystemClock(), entropy: new SystemEntropy() })
}) as typeof joinHere

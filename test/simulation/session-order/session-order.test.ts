/**
 * Pipelined calls, watches and recipes obey a session's guarantees under faults (check.ts). Even seeds also run recipes.
 * test/integration/deployments/session-order.test.ts runs the same clients in real processes.
 */
import { seedsToRun } from '../../support/seeds.ts'
import { thresholdsOf } from '../../support/thresholds/index.ts'
import { assertReplayed, assertRules, assertUndisturbed } from './check.ts'
import { runVirtual } from './virtual-run.ts'
import type { Fault } from './workload.ts'

const isFull = process.env['CI_FULL'] === '1'
const all: readonly Fault[] = ['none', 'burst', 'close', 'kill', 'cut', 'pause', 'expire']
const faults = isFull
  ? { embedded: all, remote: all }
  : ({ embedded: ['kill', 'expire'], remote: ['close', 'kill', 'expire'] } as const)

describe('the guarantees of a session', () => {
  for (const mode of ['embedded', 'remote'] as const)
    for (const fault of faults[mode])
      for (const seed of seedsToRun(1, 3)) {
        const isGraceful = ['none', 'burst', 'close'].includes(fault)
        const strictOrder = mode === 'remote' && !isGraceful
        it(`hold for ${mode} clients${strictOrder ? ' with strictOrder' : ''}: fault ${fault}, seed ${seed}`, async () => {
          using _ = thresholdsOf(seed)
          const run = await runVirtual(mode, { seed, fault, rounds: isFull ? 3 : 1, strictOrder })
          assertRules(run)
          if (isGraceful) assertUndisturbed(run)
          if (fault === 'expire') assertReplayed(run)
        })
      }
})

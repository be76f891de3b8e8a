/** What durable steps need only while an ensemble upgrades from release 0.3.0 (core/jobs/level-5.ts). */
import { featureLevels } from '../../core/zab/features.ts'
import type { RecipeSession } from '../common/context.ts'

/** Whether the state machine overwrites notes, carries events over, retries named steps and lets runs linger. */
export const isAboveLevel5 = ({ level = 0 }: Pick<RecipeSession, 'level'>): boolean => level >= featureLevels['0.4.0']

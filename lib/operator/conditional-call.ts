/** Sends changes that have a condition (as-of.ts). */
import { CoordError } from '../base/errors.ts'
import type { OperatorCall } from './server.ts'

/** Wraps requests that have a condition, so that a member that would ignore the condition rejects them instead. */
export const conditionally =
  (call: OperatorCall): OperatorCall =>
  (method, ...args) =>
    call('conditional', method, ...args).catch((error: unknown) => {
      if (!(error instanceof CoordError) || !error.message.includes('"conditional"')) throw error
      const message =
        'nothing was done, because this member cannot check that the target is unchanged: upgrade it first'
      throw new CoordError('COORD_UNIMPLEMENTED', message)
    }) as never

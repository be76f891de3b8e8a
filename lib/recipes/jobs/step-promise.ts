/** The promise of a step, sleep, wait or child job, which detects whether the job function awaits it. */

const ignore = (): void => {}

export class StepPromise extends Promise<unknown> {
  onAwaited: () => void = ignore
}

// `await`, `then` and the combinators all read `constructor`. Returning `Promise` makes them treat the promise as a
// native one. An overridden `then` would add microtasks, and so change the winner of a race in a recorded history.
void Object.defineProperty(StepPromise.prototype, 'constructor', {
  get(this: Partial<StepPromise>): PromiseConstructor {
    this.onAwaited?.()
    return Promise
  },
})

/** Calls `listener` when the promise settles, without marking the promise as awaited. */
export function watchQuietly(promise: Promise<unknown>, listener: () => void = ignore): void {
  const own = promise as StepPromise
  const { onAwaited } = own
  own.onAwaited = ignore
  own.then(listener, listener)
  own.onAwaited = onAwaited
}

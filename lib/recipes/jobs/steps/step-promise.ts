/** The promise of a call of `run`, which detects whether the job function awaits it or only attaches a handler. */

// oxlint-disable unicorn/no-thenable
const ignore = (): void => {}

/** Set while a handler is being attached, which also reads `constructor`. */
let isAttaching = false

function attach<T>(act: () => T): T {
  isAttaching = true
  try {
    return act()
  } finally {
    isAttaching = false
  }
}

/** Whether a handler settles another promise, as when an async function returns this one. */
const isResolvingFunction = (handler: unknown): boolean =>
  typeof handler === 'function' &&
  handler.name === '' &&
  Function.prototype.toString.call(handler).includes('[native code]')

// The overrides add no microtask, which would change the winner of a race in a recorded history.
export class StepPromise extends Promise<unknown> {
  /** Called when a handler is attached. */
  onHandled: (() => void) | undefined
  /** Called when this promise, or one that was derived from it, is awaited, returned or passed to a combinator. */
  onAwaited: (() => void) | undefined

  // biome-ignore lint/suspicious/noThenProperty: this class is a promise.
  override then<A, B>(
    onValue?: ((value: unknown) => A | PromiseLike<A>) | null,
    onError?: ((error: unknown) => B | PromiseLike<B>) | null,
  ): Promise<A | B> {
    if (isAttaching || isResolvingFunction(onValue) || isResolvingFunction(onError)) return super.then(onValue, onError)
    return derive(this, () => super.then(onValue, onError))
  }

  override finally(onSettled?: (() => void) | null): Promise<unknown> {
    return derive(this, () => super.finally(onSettled))
  }
}

function derive<T>({ onHandled, onAwaited }: StepPromise, addHandler: () => Promise<T>): Promise<T> {
  onHandled?.()
  return Object.assign(Object.setPrototypeOf(attach(addHandler), StepPromise.prototype), { onAwaited })
}

// `await`, `then` and the combinators all read `constructor`. Returning `Promise` makes them treat the promise as a
// native one.
void Object.defineProperty(StepPromise.prototype, 'constructor', {
  get(this: Partial<StepPromise>): PromiseConstructor {
    if (!isAttaching) this.onAwaited?.()
    return Promise
  },
})

/** Calls a listener when the promise settles, without marking the promise as handled. */
export function watchQuietly(
  promise: Promise<unknown>,
  onValue: (value: unknown) => void = ignore,
  onError: (error: unknown) => void = onValue,
): void {
  void attach(() => promise.then(onValue, onError))
}

/** A promise that other code resolves, like `Promise.withResolvers`, which Node.js 20 lacks. */
export class Deferred<T = void> {
  resolve: (value: T) => void = () => {}
  readonly promise: Promise<T> = new Promise((resolve) => {
    this.resolve = resolve
  })
}

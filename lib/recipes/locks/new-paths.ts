/**
 * Predicts that a lock's path is new, as it usually is if the application has a lock per order or user. The first child
 * of a node has no predecessor, so its lock needs no listing, and its name is known in time for an early watch.
 *
 * The prediction affects only speed. After a wrong guess, the waiter lists its queue one round trip later.
 */
import type { RecipeSession } from '../../api/recipe-context.ts'

/** The number of consecutive locks on new paths after which the next path is expected to be new too. */
const streakMin = 2

export class NewPaths {
  static readonly #bySession = new WeakMap<RecipeSession, NewPaths>()
  #streak = 0
  #previous: string | undefined

  static of(session: RecipeSession): NewPaths {
    const paths = NewPaths.#bySession.get(session) ?? new NewPaths()
    NewPaths.#bySession.set(session, paths)
    return paths
  }

  /** Records a request for the lock at `path`, and returns whether that path is probably new. */
  expects(path: string): boolean {
    const isRepeated = path === this.#previous
    this.#previous = path
    return this.#streak >= streakMin && !isRepeated
  }

  noteCreated(sequence: number): void {
    this.#streak = sequence === 0 ? this.#streak + 1 : 0
  }
}

/** The place where the shop's three processes run: a test ensemble, or the operating system. */
import type { Shop } from './shop.ts'

export type ShopCalls = Pick<Shop, 'populate' | 'work' | 'rest' | 'close' | 'audit'>

export interface Site extends AsyncDisposable {
  start(index: number, name: string): Promise<ShopCalls>
  kill(index: number): Promise<void>
  now(): number
  wait(ms: number): Promise<unknown>
  /** Like `wait`, for a long time in which nothing needs to happen. */
  skip(ms: number): Promise<unknown>
  /** Lets time pass until the promise settles. */
  until<T>(promise: Promise<T>): Promise<T>
  /** Brings the book up to date, and returns the resources in use. A real site also verifies a backup. */
  measure(): Promise<Resources>
}

export interface Resources {
  readonly heapMiB: number
  readonly buffersMiB: number
  readonly descriptors?: number
  /** The number and the size of the files, in all stores together. */
  readonly files?: number
  readonly storesMiB: number
}

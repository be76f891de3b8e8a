/** The definition of a row: one operation, as we perform it and as a peer does. */
import type { Tools } from './tools.ts'

/** How the application reaches the member. */
export type Via = 'member' | 'share' | 'remote'

export const allVias: readonly Via[] = ['member', 'share', 'remote']

/** Prepares one side in a fresh process, and resolves with the CPU time of an operation in microseconds. */
export type Side = (tools: Tools) => Promise<number>

export interface Sides {
  readonly ours: Side
  readonly theirs: Side
  /** The same load on a bare Node.js server (floor.ts), if that offers the operation. */
  readonly floor?: Side
}

export interface Heading {
  readonly name: string
  /** The standard interface. */
  readonly via: Via
  /** The interfaces that offer the operation. Defaults to all. */
  readonly vias?: readonly Via[]
  readonly peer: string
  /** Whether the peer's side uses our member too, so that its cost depends on the interface. */
  readonly isPeerOurs?: boolean
  /** The last release that lacks the operation. */
  readonly missingFrom?: string
  /** A small and a large input, with the standard one first. What a size counts differs by row. */
  readonly sizes: readonly [standard: number, other: number]
}

export interface Row extends Heading {
  readonly at: (size: number) => Sides & { readonly input: string }
}

export const row = (heading: Heading, at: Row['at']): Row => ({ ...heading, at })

/** One of the calls of a round. `lane` identifies its caller among those that run concurrently. */
export type Call = (index: number, round: number, lane: number) => Promise<unknown>

export type Prepare = (tools: Tools) => Promise<Call>

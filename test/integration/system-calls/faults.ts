/** Controls shim.c, and derives the faults to try from the trace of a run without faults. */
import fs from 'node:fs'
import { constants } from 'node:os'
import { Random } from '../../../lib/testing/random.ts'

/** The calls of one kind, on one kind of file, in one phase of a life. */
export interface Site {
  readonly phase: string
  readonly op: keyof typeof failures
  readonly glob: string
  readonly count: number
}

export interface Fault extends Omit<Site, 'count'> {
  readonly nth: number
  readonly error: 'ENOSPC' | 'EDQUOT' | 'EMFILE' | 'EACCES' | 'EROFS' | 'EIO' | 'ENOMEM'
  readonly how: keyof typeof hows
  readonly periodMs: number
}

const ops = 'open create read write sync close rename unlink mkdir truncate list stat statfs link map'.split(' ')
const hows = { fail: 1, short: 2, after: 3 }
const ruleBytes = 256
export const controlBytes: number = 10 * ruleBytes

/** The calls that keep failing while a fault lasts for a period. */
const periodOps: Readonly<Record<Fault['error'], readonly string[]>> = {
  ENOSPC: ['create', 'write', 'sync', 'mkdir', 'link'],
  EDQUOT: ['create', 'write', 'sync', 'mkdir', 'link'],
  EMFILE: ['open', 'create'],
  EACCES: ['open', 'create', 'rename', 'unlink', 'mkdir', 'link'],
  EROFS: ['create', 'write', 'sync', 'rename', 'unlink', 'mkdir', 'truncate', 'link'],
  EIO: ops,
  ENOMEM: ['map'],
}

export const blocksRemoval = ({ op, error, periodMs }: Fault): boolean =>
  op === 'unlink' || (periodMs > 0 && periodOps[error].includes('unlink'))

/** The ways in which each call can fail, as `ERRNO` or `ERRNO/how`. */
const failures = {
  open: ['EMFILE', 'EIO', 'EACCES'],
  create: ['ENOSPC', 'EMFILE', 'EROFS', 'EDQUOT', 'EACCES'],
  read: ['EIO'],
  write: ['ENOSPC/short', 'ENOSPC', 'EIO/after', 'EDQUOT/short', 'EROFS'],
  sync: ['EIO', 'ENOSPC'],
  close: ['EIO', 'EDQUOT'],
  rename: ['EIO', 'ENOSPC', 'EIO/after', 'EROFS'],
  unlink: ['EIO', 'EROFS', 'EACCES'],
  mkdir: ['ENOSPC', 'EROFS', 'EIO'],
  truncate: ['EIO', 'EROFS'],
  list: ['EIO'],
  stat: ['EIO'],
  statfs: ['EIO'],
  link: ['ENOSPC', 'EIO'],
  map: ['ENOMEM'],
} as const

/** One directory of the shim, with its rule and its trace. The offsets are those of `struct rule`. */
export class Slot {
  readonly directory: string
  readonly tracePath: string
  readonly control: number
  readonly offset: number

  constructor(root: string, number: number) {
    this.directory = `${root}/${number}`
    this.tracePath = `${root}/trace-${number}`
    this.control = fs.openSync(`${root}/control`, 'r+')
    this.offset = number * ruleBytes
  }

  reset(isTraced: boolean): void {
    const rule = Buffer.alloc(ruleBytes)
    rule.writeInt32LE(isTraced ? 1 : 0, 28)
    fs.writeSync(this.control, rule, 0, ruleBytes, this.offset)
    fs.rmSync(this.directory, { recursive: true, force: true })
    fs.mkdirSync(`${this.directory}/tmp`, { recursive: true })
    fs.writeFileSync(this.tracePath, '')
  }

  arm({ op, glob, nth, error, how, periodMs }: Fault): void {
    const mask = periodOps[error].reduce((all, each) => all | (1 << ops.indexOf(each)), 0)
    const fields = Int32Array.of(ops.indexOf(op), nth, constants.errno[error], hows[how], periodMs, mask)
    fs.writeSync(this.control, fields, 0, fields.byteLength, this.offset + 4)
    fs.writeSync(this.control, glob, this.offset + 56)
    fs.writeSync(this.control, Int32Array.of(1), 0, 4, this.offset)
  }

  disarm(): void {
    fs.writeSync(this.control, Int32Array.of(0), 0, 4, this.offset)
  }

  get counts(): { hits: number; calls: number } {
    const rule = Buffer.alloc(ruleBytes)
    fs.readSync(this.control, rule, 0, ruleBytes, this.offset)
    return { hits: rule.readInt32LE(36), calls: rule.readInt32LE(40) }
  }

  mark(text: string): void {
    fs.appendFileSync(this.tracePath, `# ${text}\n`)
  }
}

/** Groups the calls of a trace by phase, call and kind of file, and counts them. */
export function sitesOf(trace: string): Site[] {
  const sites = new Map<string, Site>()
  let phase: string | undefined
  for (const line of trace.split('\n').filter(Boolean)) {
    const [op, name] = line.split(' ') as [Site['op'] | '#', string]
    if (op === '#') phase = name
    if (op === '#' || phase === undefined || phase === 'unfaulted') continue
    const glob = name
      .replace(/[\da-f]{12,}/g, '*')
      .replace(/embedded-coord-\w{6}/, 'embedded-coord-*')
      .replace(/\d+/g, '*')
    const key = `${phase} ${op} ${glob}`
    sites.set(key, { phase, op, glob, count: (sites.get(key)?.count ?? 0) + 1 })
  }
  return [...sites.values()]
}

/** Returns up to `max` different faults. Every site gets one before any site gets a second. */
export function sample(sites: readonly Site[], max: number, seed: number): Fault[] {
  const random = new Random(seed, 'faults')
  const shuffled = <T>(list: readonly T[]): T[] =>
    list
      .map((item) => ({ item, rank: random.between(0, 2 ** 30) }))
      .sort((a, b) => a.rank - b.rank)
      .map(({ item }) => item)
  const queues = shuffled(sites).map(({ phase, op, glob, count }) => {
    const all: Fault[] = []
    for (let nth = 1; nth <= count; nth++)
      for (const [error, how = 'fail'] of failures[op].map((failure) => failure.split('/')))
        for (const periodMs of [0, 400]) all.push({ phase, op, glob, nth, error, how, periodMs } as Fault)
    return shuffled(all)
  })
  const faults: Fault[] = []
  for (let round = 0; faults.length < max && queues.some((queue) => queue.length > round); round++)
    faults.push(...queues.flatMap((queue) => queue[round] ?? []))
  return faults.slice(0, max)
}

export const textOf = ({ phase, op, glob, nth, error, how, periodMs }: Fault): string =>
  [phase, op, glob, nth, error, how, periodMs].join(' ')

export function parse(text: string): Fault {
  const [phase, op, glob, nth, error, how = 'fail', periodMs = 0] = text.split(' ')
  return { phase, op, glob, nth: Number(nth), error, how, periodMs: Number(periodMs) } as Fault
}

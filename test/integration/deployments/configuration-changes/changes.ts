/** Changes of an application's configuration during which its directories, lease and archive stay. */

/** The configuration of one machine. */
export interface Setup {
  readonly listen?: boolean
  /** The numbers of the founders, a kind of discovery, or a mistake. */
  readonly peers?: string
  readonly store?: 'file' | 'level' | 'share'
  readonly disk?: string
  readonly lease?: string
  readonly archive?: string
  readonly secret?: string
  readonly name?: string
  readonly thread?: boolean
  readonly restore?: boolean
  readonly restart?: boolean
}

/** The configurations by machine number. A machine whose configuration is unchanged keeps running. */
export type Stage = Readonly<Record<string, Setup>>

interface ChangeOptions {
  readonly rolling?: boolean
  /** The machines that must end up serving their data. */
  readonly healthy?: string
  /** The stage in which data is written. With `writes`, data is written in every stage. */
  readonly from?: number
  readonly writes?: boolean
  /** Whether the machines begin as several ensembles. */
  readonly separate?: boolean
  /** Whether only the data of machine 0 must be kept. */
  readonly own?: boolean
  /** Whether no data must be kept. */
  readonly volatile?: boolean
}

export interface Change extends ChangeOptions {
  readonly name: string
  /** The right outcomes (rollout.ts). */
  readonly accepts: readonly string[]
  readonly stages: readonly Stage[]
}

export const changes: Change[] = []

const on = (machines: string, ...parts: Setup[]): Stage =>
  Object.fromEntries(machines.split('').map((machine) => [machine, Object.assign({}, ...parts)]))
const peers = (list: string): Setup => ({ listen: true, peers: list })
const [file, level, share] = [{ store: 'file' }, { store: 'level' }, { store: 'share' }] as const
const lease = { listen: true, lease: 'a' }
const archived = { ...lease, archive: 'a' }
const [p3, p5] = [peers('012'), peers('01234')]
const three = (...parts: Setup[]): Stage => on('012', ...parts)
const one = (...parts: Setup[]): Stage => on('0', ...parts)
const newDisk = { disk: 'new' }
const again = { restart: true }

const loud = 'works fails warns'
/** No process can know of the other ensemble, or of the data. */
const unknowable = `${loud} silent`

function change(name: string, accepts: string, stages: readonly Stage[], options?: ChangeOptions): void {
  changes.push({ name, accepts: accepts.split(' '), stages, ...options })
}

function both(name: string, accepts: string | string[], stages: readonly Stage[], options?: ChangeOptions): void {
  const [together = '', rolling = together] = [accepts].flat()
  change(`${name}, at once`, together, stages, options)
  change(`${name}, rolling`, rolling, stages, { ...options, rolling: true })
}

// Growing from members that ran alone
both('storage -> 3 peers, two empty', 'works', [one(file), three(file, p3)])
both('storage -> 2 peers, one empty', 'works', [one(file), on('01', file, peers('01'))])
both('share -> share+peers, two empty', 'works', [one(share), three(share, p3)])
change('storage -> 3 peers, the others not started', 'works', [one(file), one(file, p3)])
change('storage -> 3 peers -> rollback before the others start', 'works', [one(file), one(file, p3), one(file)])
both('3 x storage -> 3 peers', 'fails', [three(file), three(file, p3)], { separate: true })
both('2 x storage -> 2 peers', 'fails', [on('01', file), on('01', file, peers('01'))], { separate: true })
both('2 x storage -> 5 peers', 'fails', [on('01', file), on('01234', file, p5)], { separate: true })
both('3 x share -> share+peers', 'fails', [three(share), three(share, p3)], { separate: true })
change('2 x storage -> 2 peers with thread', 'fails', [on('01', file), on('01', file, peers('01'), { thread: true })], {
  separate: true,
})
both('3 x storage -> 1 peer', loud, [three(file), three(file, peers('0'))], { separate: true })
both('3 x storage -> file discovery', 'fails', [three(file), three(file, peers('file'))], { separate: true })
change('3 x storage -> 3 peers -> rollback', 'works', [three(file), three(file, p3), one(file)], {
  separate: true,
  own: true,
})
both('3 x memory -> 3 peers', 'works', [three(), three(p3)], { separate: true, volatile: true })
// Lists
both('1 -> 3 peers, storage', 'works', [three(file, peers('0')), three(file, p3)])
both('3 -> 5 peers, storage', 'works', [three(file, p3), on('01234', file, p5)])
change('3 -> 5 peers, memory, rolling', 'works', [three(p3), on('01234', p5)], { rolling: true })
both('5 -> 3 peers, storage', 'works', [on('01234', file, p5), three(file, p3)])
both('3 -> 2 peers, storage', 'works', [three(file, p3), on('01', file, peers('01'))])
both('3 -> 1 peer, all stay, storage', 'works', [three(file, p3), three(file, peers('0'))])
change('3 -> 1 peer, all stay, memory, rolling', loud, [three(p3), three(peers('0'))], { rolling: true })
change('3 peers -> 1 peer, one stays', 'fails waits', [three(file, p3), one(file, peers('0'))])
change('3 peers -> storage alone', 'fails waits', [three(file, p3), one(file)])
change('share+peers -> share alone', 'fails', [three(share, p3), one(share)])
both('peers 012 -> 123, storage', 'works', [three(file, p3), on('123', file, peers('123'))])
both('peers 012 -> 234, storage', ['fails waits', 'works'], [three(file, p3), on('234', file, peers('234'))])
both('peers 012 -> 345, new machines', unknowable, [three(file, p3), on('345', file, peers('345'))])
change('peers 012 -> 345, old machines follow', loud, [
  three(file, p3),
  { ...three(file, p3), ...on('345', file, peers('345')) },
  on('012345', file, peers('345')),
])
both(
  'two ensembles -> one list',
  loud,
  [{ ...three(file, p3), ...on('34', file, peers('34')) }, on('01234', file, p5)],
  { separate: true, healthy: '012' },
)
both('3 peers -> file discovery, storage', 'works', [three(file, p3), three(file, peers('file'))])
both('3 peers -> file discovery, memory', ['fails waits', 'works'], [three(p3), three(peers('file'))])
change('3 peers -> DNS discovery, storage', 'works', [three(file, p3), three(file, peers('dns'))])
// Stores
change('memory -> storage', 'works', [one(), one(file)], { volatile: true })
change('storage -> memory', unknowable, [one(file), one()])
change('storage -> memory -> rollback', 'works', [one(file), one(), one(file)])
both('3 peers: add storage', [unknowable, 'works'], [three(p3), three(file, p3)])
both('3 peers: remove storage', [unknowable, 'works'], [three(file, p3), three(p3)])
change('3 peers: remove storage -> rollback, rolling', loud, [three(file, p3), three(p3), three(file, p3)], {
  rolling: true,
  writes: true,
})
change('FileStorage -> LevelDB', loud, [one(file), one(level)])
change('FileStorage -> LevelDB -> rollback', 'works', [one(file), one(level), one(file)])
change('LevelDB -> FileStorage', 'fails', [one(level), one(file)])
both('3 peers: FileStorage -> LevelDB', loud, [three(file, p3), three(level, p3)])
both('3 peers: LevelDB -> FileStorage', loud, [three(level, p3), three(file, p3)])
change('FileStorage -> share', 'fails', [one(file), one(share)])
change('LevelDB -> share', 'fails', [one(level), one(share)])
change('share -> FileStorage', 'fails', [one(share), one(file)])
change('share -> LevelDB', loud, [one(share), one(level)])
change('share -> FileStorage -> rollback', 'works', [one(share), one(file), one(share)])
change('FileStorage -> share -> rollback', 'works', [one(file), one(share), one(file)])
// Other options
change('storage: add thread -> rollback', 'works', [one(file), one(file, { thread: true }), one(file)], {
  writes: true,
})
change('3 peers: add thread, rolling', 'works', [three(file, p3), three(file, p3, { thread: true })], { rolling: true })
both('3 peers, storage: add secret', ['works', loud], [three(file, p3), three(file, p3, { secret: 's' })])
both('3 peers, storage: remove secret', ['works', loud], [three(file, p3, { secret: 's' }), three(file, p3)])
change('3 peers, memory: add secret, rolling', `${loud} waits`, [three(p3), three(p3, { secret: 's' })], {
  rolling: true,
})
change('storage: change name', 'fails', [one(file), one(file, { name: 'x' })])
change('3 peers, storage: change name -> rollback', 'works', [
  three(file, p3),
  three(file, p3, { name: 'x' }),
  three(file, p3),
])
both('3 peers, storage: add name', 'works', [three(file, p3, { name: '' }), three(file, p3)])
change('3 peers, memory: change name, rolling', loud, [three(p3), three(p3, { name: 'x' })], { rolling: true })
// One replica lacks PEERS for one start
for (const [kind, store] of [
  ['storage', file],
  ['memory', {}],
  ['share', share],
] as const) {
  const all = three(store, p3)
  const last = (...parts: Setup[]) => ({ ...all, ...on('2', store, ...parts) })
  const options = { healthy: '01' }
  change(`PEERS undefined, ${kind}`, 'fails', [all, last(peers('undefined'))], options)
  change(`PEERS left out, ${kind}`, loud, [all, last({ listen: true })], options)
  change(`PEERS left out -> corrected, ${kind}`, 'works', [all, last({ listen: true }), all], options)
  if (kind === 'memory') {
    change('PEERS and listen left out, memory', unknowable, [all, last()], options)
    continue
  }
  change(
    `PEERS left out on a new disk -> corrected, ${kind}`,
    'fails',
    [all, last(newDisk), last(newDisk, p3)],
    options,
  )
  if (kind === 'share') continue
  change('PEERS empty, storage', 'fails', [all, last(peers('empty'))], options)
  change(
    'PEERS left out -> that replica stops, storage',
    'works',
    [all, last({ listen: true }), on('01', file, p3)],
    options,
  )
  change('PEERS left out on the very first start -> corrected', 'works', [on('2', file), all])
}
change(
  'PEERS left out while storage is added -> corrected',
  'fails',
  [three(p3), { ...three(p3), ...on('2', file) }, { ...three(p3), ...on('2', file, p3) }],
  { healthy: '01' },
)
// Strays
const healthy = three(file, p3)
change('a fourth machine ran alone', 'fails', [{ ...healthy, ...on('3', file) }, on('0123', file, p3)], {
  healthy: '012',
  separate: true,
})
change(
  'a fourth machine ran alone, DNS discovery',
  'fails',
  [
    { ...healthy, ...on('3', file) },
    { ...healthy, ...on('3', file, peers('dns')) },
  ],
  { healthy: '012', separate: true },
)
change(
  'a younger stray founder starts first',
  loud,
  [healthy, on('2', file, newDisk), on('2', file, p3, newDisk), { ...healthy, ...on('2', file, p3, newDisk) }],
  { healthy: '01' },
)
change(
  'all restart at once with a stray founder',
  'fails',
  [healthy, on('2', file, newDisk), { ...healthy, ...on('2', file, p3, newDisk) }],
  { healthy: '01' },
)
change(
  'an older stray founder returns',
  'fails',
  [on('2', file, newDisk), healthy, { ...healthy, ...on('2', file, p3, newDisk) }],
  { healthy: '01', from: 1 },
)
change(
  'an older stray meets a growing member',
  'fails',
  [on('1', file), one(file), one(file, p3), on('01', file, p3)],
  { healthy: '0', from: 1 },
)
change(
  'a stray runs while 3 -> 5 peers, rolling',
  loud,
  [
    { ...healthy, ...on('3', file, { listen: true }) },
    { ...on('0124', file, p5), ...on('3', file, { listen: true }) },
  ],
  { healthy: '012', separate: true, rolling: true },
)
change('a growing member restarts while a stray runs', loud, [
  one(file),
  { ...one(file, p3, again), ...on('1', file, { listen: true }) },
])
change(
  'a single founder restarts while a stray dials it',
  loud,
  [{ ...one(file, peers('0')), ...on('1', file) }, on('1', file, peers('0')), on('01', file, peers('0'))],
  { healthy: '0', separate: true },
)
change(
  'an old founder dials a new single member',
  'fails',
  [healthy, one(file, newDisk, peers('0')), { ...one(file, newDisk, peers('0'), again), ...on('1', file, p3) }],
  { healthy: '0', from: 1 },
)
change(
  'an old disk returns to a new ensemble',
  'fails',
  [healthy, three(file, p3, newDisk), { ...three(file, p3, newDisk), ...on('2', file, p3) }],
  { healthy: '01', from: 1 },
)
change(
  'a rollback to the old disks misses one machine',
  'fails',
  [healthy, three(file, p3, newDisk), on('01', file, p3), { ...healthy, ...on('2', file, p3, newDisk) }],
  { healthy: '01' },
)
// restoreFrom
const restore = { restore: true }
change('restoreFrom on a used store', 'fails', [one(file), one(file, restore)])
change(
  'restoreFrom left set',
  'works',
  [one(file), three(file, p3, newDisk, restore), three(file, p3, newDisk, restore, again)],
  { writes: true },
)
change('restoreFrom left set, memory', unknowable, [one(file), one(restore), one(restore, again)], { writes: true })
change('restoreFrom on one, all emptied', 'works', [
  healthy,
  { ...three(file, p3, newDisk), ...on('1', file, p3, newDisk, restore) },
])
change(
  'restoreFrom on one, the others run',
  'fails',
  [healthy, { ...healthy, ...on('2', file, p3, newDisk, restore) }],
  { healthy: '01' },
)
change(
  'one machine restored alone -> peers',
  'fails',
  [healthy, { ...healthy, ...on('2', file, newDisk, restore) }, { ...healthy, ...on('2', file, p3, newDisk) }],
  { healthy: '01' },
)
change('each machine restored alone -> peers', 'fails', [
  healthy,
  three(file, newDisk, restore),
  three(file, p3, newDisk),
])
// Leases
both('peers -> bootstrap', [unknowable, loud], [three(p3), three(lease)])
change('peers -> bootstrap, new machines', unknowable, [three(p3), on('345', lease)], { rolling: true })
change('storage -> storage+bootstrap', 'fails', [one(file), one(file, lease)])
change('share -> share+bootstrap', 'fails', [one(share), one(share, lease)])
both('bootstrap -> peers', [unknowable, 'fails'], [three(lease), three(p3)])
change('bootstrap: another lease, new machines', unknowable, [three(lease), on('345', lease, { lease: 'b' })], {
  rolling: true,
})
both('bootstrap: add archive', [unknowable, 'works'], [three(lease), three(archived)])
both('bootstrap: remove archive', ['fails warns waits', 'works'], [three(archived), three(lease)])
both('bootstrap: another archive', ['fails warns waits', 'works'], [three(archived), three(archived, { archive: 'b' })])
change('bootstrap: remove archive -> rollback', 'works', [three(archived), three(lease), three(archived)])
change('archive: another lease', 'works', [three(archived), three(archived, { lease: 'b' })])
change('archive: add secret', 'works fails warns waits', [three(archived), three(archived, { secret: 's' })])
change(
  'storage -> archive, restoreFrom left set',
  'works',
  [one(file), three(archived, restore), three(archived, restore, again)],
  { writes: true },
)

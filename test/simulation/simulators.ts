/** The simulators that `npm run sim` can run. */

export interface Simulator {
  readonly checks: string
  /** The arguments of `node` for a simulator with its own runner. */
  readonly program?: readonly string[]
  /** The filters of test/run.ts for a simulator that runs under mocha, and reads `START` and `SEEDS`. */
  readonly tests?: readonly string[]
  /** The default number of seeds. */
  readonly seeds?: number
  /** Set if the simulator enumerates its cases, and so takes no seeds. */
  readonly isExhaustive?: true
}

export const simulators: Readonly<Record<string, Simulator>> = {
  consensus: {
    checks: "Zab's invariants after every step of the protocol core, under faults",
    program: ['test/simulation/core/run.ts'],
    seeds: 100,
  },
  library: {
    checks: 'the guarantees of the public API and the recipes, under every kind of fault',
    program: ['--import=./test/support/thresholds/register.ts', 'test/simulation/world/run.ts'],
    seeds: 100,
  },
  lifetimes: {
    checks: 'one ensemble forms, and survives while its members come and go',
    tests: ['/lifetimes.test'],
    seeds: 2,
  },
  recipes: {
    checks: 'random workloads of recipes keep their guarantees under faults',
    tests: ['simulation/swarm/'],
    seeds: 2,
  },
  'mixed-recipes': {
    checks: 'the locks, semaphores, queues and counters of two releases work on the same paths',
    tests: ['simulation/mixed-recipes/'],
    seeds: 3,
  },
  meddling: {
    checks: 'busy recipes recover when an operator deletes, overwrites or protects their nodes',
    tests: ['growth/meddling'],
    seeds: 3,
  },
  remote: {
    checks: 'remote clients keep their guarantees through failovers, clock drift, replaced state and new containers',
    tests: ['remote/swarm', 'remote/clock-drift', 'remote/replaced-state', 'remote/shapes'],
    seeds: 2,
  },
  'session-order': {
    checks: "pipelined calls and watches obey their session's order while members stop",
    tests: ['session-order/session-order'],
    seeds: 1,
  },
  surges: {
    checks: 'writes keep their order and their outcomes, and are served, when the leader changes during a surge',
    tests: ['simulation/surges/'],
    seeds: 2,
  },
  shop: {
    checks: 'an application of most recipes keeps its books through restarts (one seed per run)',
    tests: ['shop/sample'],
    seeds: 1,
  },
  entities: {
    checks: 'each key has one owner and loses no save under faults and deploys, and is served again',
    tests: ['simulation/entities/'],
    seeds: 1,
  },
  lease: {
    checks: 'replicas with a bootstrap lease form one ensemble at a time, and stay available',
    tests: ['simulation/lease/'],
    seeds: 12,
  },
  archive: {
    checks: 'replicas with an archive lose no durable write when all of them stop',
    tests: ['simulation/archive/'],
    seeds: 6,
  },
  walk: {
    checks: 'replicas that pack their nodes differently agree after random log entries',
    tests: ['simulation/walk/'],
    seeds: 20,
  },
  fuzz: { checks: 'every protocol survives mutated messages', tests: ['simulation/fuzz/'], seeds: 30 },
  search: {
    checks: "Zab's invariants in every state of two or three members, within bounds (no seeds)",
    program: ['test/simulation/search/run.ts'],
    isExhaustive: true,
  },
  placement: {
    checks: 'the placement of voters in every small layout of machines (no seeds)',
    program: ['test/simulation/placement/run.ts'],
    isExhaustive: true,
  },
}

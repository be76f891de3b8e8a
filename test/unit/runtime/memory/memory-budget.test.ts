import assert from 'node:assert/strict'
import { noBudget } from '../../../../lib/core/zab/budgets.ts'
import { MemoryBudget } from '../../../../lib/runtime/memory/memory-budget.ts'
import { hardLimitOf, machineSizeOf, oldSpaceLimitOf } from '../../../../lib/runtime/memory/system-memory.ts'

const MiB = 2 ** 20
const memoryLimits = { heap: 256 * MiB, memory: 512 * MiB }
const sizeOf = (mib: number) => ({ heap: mib * MiB, memory: mib * MiB, disk: 0 })

describe("a member's memory budget", () => {
  it('has room for one tree by default, and warns only shortly before it rejects', () => {
    const budget = new MemoryBudget({ memoryLimits }, true, assert.fail)
    budget.check(sizeOf(150))
    assert.equal(budget.usageOf(sizeOf(150)).restartBytes, undefined)
    assert.deepEqual(
      [185, 200, 215].map((mib) => budget.usageOf(sizeOf(mib)).rejects),
      [undefined, 'backlog', 'growth'],
    )
  })

  it('warns once if a stated budget admits more than a restart can load', () => {
    const warnings: string[] = []
    const budget = new MemoryBudget({ memoryLimits, memoryBudget: 1000 * MiB }, true, (text) => warnings.push(text))
    budget.check(sizeOf(210))
    assert.equal(warnings.length, 0)
    for (const mib of [211, 209, 220]) budget.check(sizeOf(mib))
    assert.match(warnings.join('\n'), /^.*set memoryBudget to at most 210 \* 2 \*\* 20\. `embedded-coord du` .*$/)
  })

  it('counts the names that listings cache, unless the budget is stated', () => {
    const used = { heap: 100 * MiB, memory: 300 * MiB, disk: 0, names: 60 * MiB }
    const rejects = (memoryBudget?: number) =>
      new MemoryBudget({ memoryLimits, memoryBudget }, true, assert.fail).usageOf(used).rejects
    assert.deepEqual([rejects(), rejects(348 * MiB)], ['growth', undefined])
  })

  it('counts the unapplied log when it decides whether a snapshot fits beside the old tree', () => {
    const budget = new MemoryBudget({ memoryLimits }, true, assert.fail)
    const fits = (logRecords: number) => budget.fitsBeside([sizeOf(50)], sizeOf(150), logRecords)
    assert.deepEqual([fits(0), fits(50_000)], [true, false])
  })

  it('is absent with Infinity, and without known limits', () => {
    for (const options of [
      { memoryLimits, memoryBudget: Infinity },
      { memoryLimits: { heap: Infinity, memory: Infinity } },
    ]) {
      const budget = new MemoryBudget(options, true, assert.fail)
      budget.check(sizeOf(100_000))
      assert.deepEqual(budget.limit, noBudget)
    }
  })
})

describe('the default budget on a small machine', () => {
  const dataOf = (mib: number) => ({ ...sizeOf(mib), heap: 1 })
  function onMachine(memoryBudget?: number) {
    const process: { mib: number | undefined } = { mib: 60 }
    const machine = { bytes: 1000 * MiB, readProcessBytes: () => process.mib && process.mib * MiB }
    const warnings: string[] = []
    const options = { memoryBudget, memoryLimits: { heap: Infinity, memory: Infinity, machine } }
    const budget = new MemoryBudget(options, false, (message) => warnings.push(message))
    const rejects = (dataMiB: number, processMiB: number | undefined) => {
      process.mib = processMiB
      budget.measure(dataMiB * MiB, 0)
      budget.check(dataOf(dataMiB))
      return budget.usageOf(dataOf(dataMiB)).rejects
    }
    return { rejects, warnings }
  }

  it('warns before a container of that size would reject, and rejects only when the process no longer fits', () => {
    const { rejects, warnings } = onMachine()
    assert.deepEqual([rejects(600, 520), warnings.length], [undefined, 0])
    assert.deepEqual([rejects(790, 710), warnings.length], [undefined, 1])
    assert.deepEqual([rejects(900, 820), rejects(1000, 920), rejects(1050, 970)], [undefined, 'backlog', 'growth'])
  })

  it('accepts writes after a deletion, although the process has kept its memory', () => {
    const { rejects } = onMachine()
    assert.deepEqual([rejects(900, 970), rejects(600, 970)], ['growth', undefined])
  })

  it('keeps its value while the process cannot be measured', () => {
    const { rejects } = onMachine()
    assert.deepEqual(
      [rejects(900, 820), rejects(950, undefined), rejects(1050, undefined)],
      [undefined, 'backlog', 'growth'],
    )
  })

  it('does not apply beside an explicit budget', () => {
    assert.equal(onMachine(2000 * MiB).rejects(1050, 970), undefined)
  })

  it('is the memory plus swap, within the hierarchical limits of cgroups v1', () => {
    const sizeWith = (swapKiB: number, stat?: string): number =>
      machineSizeOf((path) => (path === '/proc/meminfo' ? `MemTotal:   8 kB\nSwapTotal:  ${swapKiB} kB\n` : stat))
    const task = 'rss 1\nhierarchical_memory_limit 2048\n'
    assert.deepEqual(
      [
        sizeWith(0),
        sizeWith(2),
        sizeWith(0, task),
        sizeWith(2, task),
        sizeWith(2, `${task}hierarchical_memsw_limit 3000\n`),
      ],
      [8192, 10_240, 2048, 4096, 3000],
    )
    assert.equal(
      machineSizeOf(() => undefined),
      Infinity,
    )
  })
})

describe("the container's memory limit", () => {
  const cases: readonly (readonly [string, string, number, Record<string, string>, number])[] = [
    ['a hard limit', '0::/', 500, { 'memory.max': '500\n' }, 500],
    ['only a soft limit', '0::/a', 100, { 'a/memory.max': 'max\n', 'a/memory.high': '100\n' }, Infinity],
    ["an ancestor's limit", '0::/a/b', 2 ** 64, { 'a/memory.max': '500\n' }, 500],
    [
      'both limits of cgroup v1',
      '4:memory:/docker/a\n0::/',
      100,
      { 'memory/memory.limit_in_bytes': '500', 'memory/memory.soft_limit_in_bytes': '100' },
      500,
    ],
    ['no cgroups', '', 0, {}, Infinity],
  ]
  for (const [name, groups, reported, files, expected] of cases)
    it(`is ${expected} with ${name}`, () => {
      const read = (path: string) =>
        path === '/proc/self/cgroup' ? groups : files[path.replace('/sys/fs/cgroup/', '')]
      assert.equal(hardLimitOf(reported, read), expected)
    })
})

describe('the limit of the old space', () => {
  const cases = [
    ['--max-old-space-size=256', 304, 256],
    ['--max-old-space-size=256 --max-semi-space-size=128', 640, 256],
    ['--max_old_space_size=64 --max_semi_space_size=100', 448, 64],
    ['--max-semi-space-size=128', 896, 512],
    ['--max-old-space-size-percentage=2.5', 392, 200],
    ['--max-old-space-size-percentage 5 --max-old-space-size=500', 592, 400],
    ['--max-old-space-size=64 --max-old-space-size=128', 176, 128],
    // These flags were set only for child processes.
    ['--max-old-space-size=64', 2000, 1900],
    ['--max-semi-space-size=1024', 2000, 1900],
    ['', 100, 95],
  ] as const
  for (const [flags, heapMiB, expectedMiB] of cases)
    it(`is ${expectedMiB} of ${heapMiB} MiB with "${flags}"`, () => {
      const settings = { flags, workerYoungBytes: 0, readMemoryBytes: () => 8000 * MiB }
      assert.equal(oldSpaceLimitOf(heapMiB * MiB, settings) / MiB, expectedMiB)
    })
})

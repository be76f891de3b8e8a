/** The seeds of randomized tests. They are fixed, unless `START` sets the first seed or `SEEDS` their number. */
export const firstSeed = (byDefault = 1): number => Number(process.env['START'] ?? byDefault)

export function seedsToRun(count: number, first?: number): number[] {
  return Array.from({ length: Number(process.env['SEEDS'] ?? count) }, (_, index) => firstSeed(first) + index)
}

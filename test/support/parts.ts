/** Splits long runs. `PART=2/3` selects the second of three parts, which together contain every case. */
export function partOf<T>(cases: readonly T[]): readonly T[] {
  const given = process.env['PART'] ?? '1/1'
  const [part = 0, parts = 0] = given.split('/').map(Number)
  if (!(part >= 1 && part <= parts)) throw new RangeError(`PART must have the form 2/3, but is ${given}`)
  return cases.filter((_, index) => index % parts === part - 1)
}

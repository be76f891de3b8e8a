/** Selects the rows, sizes and interfaces of a run. */
import { allVias, type Row, type Via } from './row.ts'

/** A smoke run reduces larger inputs to this size. */
const smokeSizeMax = 200

export interface Selection {
  /** The names of rows, or their first words. All rows if empty. */
  readonly names: readonly string[]
  /** Whether to run only the standard size and interface of each row. */
  readonly isStandard: boolean
  readonly isSmoke: boolean
  /** Overrides the interfaces. */
  readonly vias: readonly string[] | undefined
}

/** One input of a row, with the interfaces through which it is measured. */
export interface Trial {
  readonly row: Row
  readonly size: number
  readonly vias: readonly Via[]
}

/** Throws if the selection names an unknown row or interface. */
export function planOf(rows: readonly Row[], { names, isStandard, isSmoke, vias }: Selection): Trial[] {
  const named = names.flatMap((word) => {
    const exact = rows.filter(({ name }) => name === word)
    const found = exact.length > 0 ? exact : rows.filter(({ name }) => name.startsWith(`${word}-`))
    if (found.length === 0) throw new Error(`unknown row ${word}; --list prints the rows`)
    return found
  })
  const unknown = vias?.find((via) => !allVias.includes(via as Via))
  if (unknown !== undefined) throw new Error(`unknown interface ${unknown}; expected one of ${allVias.join(', ')}`)
  return rows
    .filter((row) => names.length === 0 || named.includes(row))
    .flatMap((row) => {
      const wanted = vias ?? (isStandard || isSmoke ? [row.via] : allVias)
      const applying = (row.vias ?? allVias).filter((via) => wanted.includes(via))
      const sizes = isSmoke ? [Math.min(...row.sizes, smokeSizeMax)] : isStandard ? [row.sizes[0]] : row.sizes
      return applying.length === 0 ? [] : sizes.map((size) => ({ row, size, vias: applying }))
    })
}

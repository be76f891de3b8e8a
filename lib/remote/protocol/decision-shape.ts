/** Builds validators for recipe commands and their answers from the declarations in core/tree/decisions.ts. */
import { list, object, optional, type Shape, union } from '../../base/shapes.ts'
import { decisions, type Field } from '../../core/tree/decisions.ts'

type LeafName = Exclude<Extract<Field, string>, `${string}?`>

export function decisionShape(
  part: 'request' | 'answer',
  leaves: Readonly<Record<LeafName, Shape>>,
  countMax: number,
): Shape {
  const shapeOf = (field: Field): Shape => {
    if (typeof field !== 'string') {
      if (Array.isArray(field)) return list(shapeOf(field[0] as Field), countMax)
      return object(Object.fromEntries(Object.entries(field).map(([name, member]) => [name, shapeOf(member as Field)])))
    }
    const shape = leaves[field.replace('?', '') as LeafName]
    return field.endsWith('?') ? optional(shape) : shape
  }
  const variants = Object.entries(decisions).map(([name, decision]) => [name, shapeOf(decision[part])] as const)
  return union<{ of: string }, 'of'>('of', Object.fromEntries(variants))
}

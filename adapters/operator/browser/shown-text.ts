/** Extracts the text that elements show, for the search. */
import { type ComponentChild, type ComponentChildren, isValidElement, toChildArray, type VNode } from 'preact'

/** Returns the text of a table's cell. The components in a cell are called directly, so they must not use hooks. */
export function shownText(content: ComponentChildren): string {
  const textOf = (child: ComponentChild): string => {
    if (!isValidElement(child)) return `${child as string | number}`
    const { type, props } = child
    if (typeof type !== 'string') return shownText((type as (own: object) => ComponentChildren)(props))
    return `${shownText(props.children)}${type === 'li' || type === 'br' ? '\n' : ''}`
  }
  return toChildArray(content).map(textOf).join('')
}

/** Returns all elements of `content`, including the nested ones. It calls no component. */
export const elementsIn = (content: ComponentChildren): readonly VNode[] =>
  toChildArray(content).flatMap((child) => (isValidElement(child) ? [child, ...elementsIn(child.props.children)] : []))

/** Formats the troubles that the commands note below their tables. */
import { troubleText } from '../../lib/operator/run-text.ts'
import type { Troubled } from '../../lib/operator/work.ts'
import { safe, timeText } from './text.ts'

/** Returns the texts of a recipe's or group's troubles. */
export const troubleTexts = ({ troubles }: Troubled): readonly string[] =>
  troubles?.map((trouble) => troubleText(trouble, timeText)) ?? ['the member must be upgraded to report troubles']

export const troubleLines = (name: string, recipe: Troubled): readonly string[] =>
  troubleTexts(recipe).map((text) => safe(`${name}: ${text}`))

/** Suggests close matches for a name that does not exist. */
import { isMistyped, isPrefixOf } from '../api/options/checks.ts'

const suggestionsMax = 5

const lastSegment = (name: string): string => name.slice(name.lastIndexOf('/') + 1).toLowerCase()

/**
 * Returns the candidates that resemble `typed`, best match first. Paths are compared by their last segment, so `mails`
 * matches `/shop/jobs/mails`.
 */
export function closeMatches(typed: string, candidates: Iterable<string>): readonly string[] {
  const wanted = lastSegment(typed)
  const others = [...new Set(candidates)].filter((candidate) => candidate !== typed).sort()
  const same = others.filter((candidate) => lastSegment(candidate) === wanted)
  const similar = others.filter((candidate) => {
    const name = lastSegment(candidate)
    const isClose = isMistyped(wanted, name) || isMistyped(name, wanted) || isPrefixOf(wanted, name)
    return isClose && name !== wanted
  })
  return [...same, ...similar].slice(0, suggestionsMax)
}

/** The suffix for an error message, such as `; did you mean "mails"?`. Empty if there are no matches. */
export function suggestionText(matches: readonly string[]): string {
  const quoted = matches.slice(0, suggestionsMax).map((match) => JSON.stringify(match))
  return quoted.length === 0 ? '' : `; did you mean ${quoted.join(' or ')}?`
}

export const didYouMean = (typed: string, candidates: Iterable<string>): string =>
  suggestionText(closeMatches(typed, candidates))

/** The layout of a live configuration that has revisions or a rollout. Its values are ordinary nodes. */
import type { ListedLayout } from '../common/layout.ts'
import { holdsAny } from '../common/node-reader.ts'
import { below, nameOf } from '../common/paths.ts'
import { type ConfigurationOverview, configurationOverview, configurationTroubles } from './overview.ts'
import { historyName, rollOutName, rollOutOf } from './revision-records.ts'

const ownNames = [historyName, rollOutName]
const evidence = { [historyName]: { isName: (name: string): boolean => /^r-\d{10}$/.test(name) } }

export const configurationLayout: ListedLayout<ConfigurationOverview> = {
  root: {
    hint: { children: ownNames },
    ownNames,
    isAt: async (nodes, path, children) =>
      (await holdsAny(nodes, path, children, evidence)) ||
      rollOutOf(await nodes.dataOf(below(path, rollOutName))) !== undefined,
  },
  listing: { noun: 'configuration', summarize: configurationOverview, troubles: configurationTroubles },
  unit: undefined,
  roleOf: (path) => (nameOf(path) === historyName ? 'revisions' : undefined),
}

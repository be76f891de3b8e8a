/** The layout of a kind of entity, which is that of a task list with a marker. */
import type { ListedLayout } from '../common/layout.ts'
import { below } from '../common/paths.ts'
import { workersLayout } from '../workers/layout.ts'
import { markerName, partitionIds } from './entities-tree.ts'
import { type EntitiesOverview, entitiesOverview, entitiesTroubles } from './overview.ts'

export const entitiesLayout: ListedLayout<EntitiesOverview> = {
  ...workersLayout,
  root: {
    hint: { children: [markerName] },
    ownNames: [...workersLayout.root.ownNames, markerName],
    // An application may keep a node with the marker's name beside a task list of its own.
    isAt: async (nodes, path, children) =>
      children.includes('partition') &&
      (await nodes.modeOf(below(below(path, 'tasks'), partitionIds.at(-1) as string))) !== undefined &&
      (await workersLayout.root.isAt(
        nodes,
        path,
        children.filter((name) => name !== markerName),
      )),
  },
  listing: { noun: 'kind of entity', summarize: entitiesOverview, troubles: entitiesTroubles },
}

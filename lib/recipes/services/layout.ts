/** The layout of services. */
import { type ListedLayout, noRole } from '../common/layout.ts'
import { holds, isEphemeralAt } from '../common/node-reader.ts'
import { isUniqueName } from '../common/paths.ts'
import { type ServiceOverview, serviceOverview, serviceTroubles } from './overview.ts'

export const serviceLayout: ListedLayout<ServiceOverview> = {
  root: {
    hint: { parent: 'services' },
    ownNames: [],
    isAt: (nodes, path) => holds(nodes, path, { isName: isUniqueName, isNode: isEphemeralAt }),
  },
  listing: { noun: 'service', summarize: serviceOverview, troubles: serviceTroubles },
  unit: undefined,
  roleOf: noRole,
}

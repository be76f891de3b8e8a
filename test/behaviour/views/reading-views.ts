import { dataListeners } from '../../../lib/api/watches/carried-changes.ts'
import { replaced } from '../../support/system-faults.ts'

/** Makes new views read what has changed in every deployment mode. Over a connection, events usually carry the data. */
export const withoutCarriedData = (): Disposable => replaced(dataListeners, 'has', () => () => false)

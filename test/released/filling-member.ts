/**
 * A member of an earlier release that writes through several recipes whenever its parent sends a name.
 *
 * Arguments: the release, the options as JSON, and the store's directory.
 */
import { released } from './build.ts'

const [, , release = '', options = '', folder = ''] = process.argv
const { FileStorage, joinEnsemble } = await released(release)
const coord = await joinEnsemble({
  ...(JSON.parse(options) as object),
  storage: new FileStorage(folder),
  valueEncoding: 'json',
})

async function fill(name: string): Promise<void> {
  await coord.create(`/${name}`, name)
  for (const group of ['b', 'a']) await coord.jobs('mails').submit(`${name} ${group}`, { group })
  await coord.rateLimit('logins', { limit: 1, perMs: 3_600_000 }).take(name)
  // If this were replayed at a later level, the lock's parent would be a container, and would be deleted with its value.
  await coord.lock(`/account-${name}`)
  await coord.setData(`/account-${name}`, 7)
}

process.on('message', (name: string) => void fill(name).then(() => process.send?.('stored')))
process.send?.(coord.member.role)

/** Takes a lock in the given mode, and prints the outcome. */
import { open } from 'node:fs/promises'
import { FileStorage } from '../../../adapters/storage-file/index.ts'
import { messageOf } from '../../../lib/base/errors.ts'
import { joinEnsemble } from '../../../lib/index.ts'

const [mode, value = ''] = process.argv.slice(2)
if (mode === 'container') process.constrainedMemory = () => 64 * 2 ** 20
try {
  await using coord = await joinEnsemble({
    ...(mode === 'port' && { listen: { port: Number(value) }, storage: 'memory' }),
    ...(mode === 'share' && { share: value }),
    ...(mode === 'storage' && { storage: new FileStorage(value) }),
  })
  if (mode === 'sync') {
    await using file = await open(value, 'w')
    await file.sync()
  }
  for (let count = 0; mode === 'container' && count < 128; count += 1)
    await coord.create(`/${count}`, new Uint8Array(2 ** 19))
  if (mode === 'export') await coord.exportSnapshot(value)
  await coord.withLock('/lock', () => process.stdout.write('locked'))
} catch (error) {
  process.stdout.write(messageOf(error))
}

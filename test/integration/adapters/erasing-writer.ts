/** Appends records to a store, erases after each one, and reports every acknowledged zxid until it is killed. */
import { storeKinds } from './store-kinds.ts'

const [name, directory = ''] = process.argv.slice(2)
const storage = storeKinds.find((kind) => kind.name === name)?.create(directory) ?? process.exit(1)
const stored = await storage.open()
for (let zxid = stored.records.at(-1)?.last ?? stored.checkpoint?.zxid ?? 0n; ; ) {
  zxid += 1n
  await storage.commit({ append: [{ first: zxid, last: zxid, bytes: new Uint8Array(5000) }] })
  process.send?.(Number(zxid))
  // Two checkpoints in a row have the same zxid, as on an idle member.
  const covered = zxid - (zxid % 2n)
  await storage.commit({
    stage: { zxid: covered, from: 0, chunks: [Buffer.from(`state ${covered}`)] },
    checkpoint: { zxid: covered, chunks: 1, erases: true },
    purgeThrough: covered,
  })
}

/**
 * A `Storage` implementation on a database that is built on abstract-level 2 or 3, such as `ClassicLevel`.
 *
 * - `frame.ts` adds checksums to entries, and `layout.ts` defines the keys.
 * - `ledger.ts` holds the in-memory index, and the stored summary of all entries (the seal) that reveals lost writes.
 * - `change.ts` converts a change into one batch, and `recover.ts` reads and verifies a store.
 * - `directory.ts` and `files.ts` protect an on-disk database.
 * - `level-storage.ts` implements the `Storage` interface.
 */
export { type Level, type LevelStorageOptions, levelStorage } from './level-storage.ts'

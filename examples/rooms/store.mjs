/** The documents' rows in SQLite, which stands in for a database server. Every write is fenced. */
import { mkdirSync } from 'node:fs'
import { sqlGuard } from 'embedded-coord/recipes'
import Database from 'libsql'

mkdirSync(`${import.meta.dirname}/data`, { recursive: true })
const db = new Database(`${import.meta.dirname}/data/documents.db`)
db.exec('PRAGMA busy_timeout = 5000')
db.exec('CREATE TABLE IF NOT EXISTS documents (id TEXT PRIMARY KEY, state BLOB, fence BIGINT NOT NULL DEFAULT 0)')

/** Stamps the row before it reads, so that a former owner cannot save after the read. */
export function read(id, run) {
  db.prepare('INSERT INTO documents (id) VALUES (?) ON CONFLICT DO NOTHING').run([id])
  requireRow(db.prepare(sqlGuard(run).stamp('documents', 'id = ?')).run([id]))
  return db.prepare('SELECT state FROM documents WHERE id = ?').get([id]).state
}

export function write(id, state, run) {
  const { set, where } = sqlGuard(run)
  requireRow(db.prepare(`UPDATE documents SET state = ?, ${set} WHERE id = ? AND ${where}`).run([state, id]))
}

function requireRow({ changes }) {
  if (changes === 0) throw new Error('a later owner has the document')
}

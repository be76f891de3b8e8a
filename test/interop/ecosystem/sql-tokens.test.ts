/** Runs the SQL examples of docs/guides/fencing-tokens.md with real databases and the default settings of their drivers. */
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { rmSync } from 'node:fs'
import { userInfo } from 'node:os'
import { newestBinary } from '../../package/runtimes/runtimes.ts'
import { snippetOf, textOf } from '../../repo/docs/pages.ts'
import { freePorts } from '../../support/free-ports.ts'
import { installPacked } from '../../support/install.ts'
import { requireProgram } from '../../support/requirements.ts'
import { PostgresServer } from '../bootstrap-lease/postgres-server.ts'
import { requireStore } from '../bootstrap-lease/programs.ts'
import { Neighbour } from './program.ts'

const page = 'docs/guides/fencing-tokens.md'
const [, column] = /Add the column `(.*?)`/.exec(textOf(page)) ?? []
const [imports, update] = snippetOf(page, 'Protecting an SQL table').split('\n\n')
const otherUpdate = `const { set, where } = sqlGuard(lock)\n${snippetOf(page, 'Protecting an SQL table', 1)}`
const readOf = (index: number): string => snippetOf(page, 'Reading a stored token', index)

describe('fencing tokens in SQL', () => {
  let folder: string
  before(() => {
    folder = installPacked('pg@8', 'mysql2@3')
  })
  after(() => rmSync(folder, { recursive: true }))

  /** `open` defines `db` and `execute`. `write` returns the number of affected rows, and `read` defines `largest`. */
  function check(open: string, write: string, read: string): void {
    const program = `
      import { joinEnsemble } from 'embedded-coord'
      ${imports}
      ${open}
      await execute('CREATE TABLE account (id INT, balance INT, ${column})')
      await execute('INSERT INTO account (id) VALUES (1)')
      const [id, balance, coord, rounds] = [1, 10, await joinEnsemble(), []]
      async function write(lock) { ${write} }
      for (let round = 0; round < 2; round++) {
        // Shared locks have successive tokens while both are held, like a stalled holder and its successor.
        const former = await coord.lock('/ledger', { shared: true })
        const current = await coord.lock('/ledger', { shared: true })
        const counts = [await write(former), await write(current), await write(former), await write(current)]
        ${read}
        rounds.push({ counts, isExact: largest === current.token })
      }
      console.log(JSON.stringify(rounds))
      process.exit()`
    const node = newestBinary('node-24')
    const output = execFileSync(node, ['--input-type=module'], { cwd: folder, input: program, timeout: 120_000 })
    const expected = { counts: [1, 1, 0, 1], isExact: true }
    assert.deepEqual(JSON.parse(output.toString()), [expected, expected])
  }

  it('reject a late write and are read exactly with pg', async function () {
    requireStore(this, 'postgres')
    await using server = await PostgresServer.create()
    const open = `import pg from 'pg'
      const db = new pg.Pool({ connectionString: '${server.url()}' })
      const execute = (sql) => db.query(sql)`
    check(open, `${update}return rowCount`, readOf(0))
  })

  it('reject a late write and are read exactly with mysql2', async function () {
    requireProgram(this, 'mariadbd', 'mariadb-server-core')
    const [port = 0] = await freePorts(1)
    const settings = `[mysqld]\ndatadir=FOLDER\nsocket=FOLDER/socket\nbind-address=127.0.0.1\nport=${port}\nskip-grant-tables`
    await using _server = await Neighbour.start({
      program: 'mariadbd',
      files: { 'my.cnf': settings },
      args: (home) => [`--defaults-file=${home}/my.cnf`, `--user=${userInfo().username}`],
      port,
    })
    const open = `import mysql from 'mysql2/promise'
      await (await mysql.createConnection('mysql://test@127.0.0.1:${port}')).query('CREATE DATABASE bank')
      const uri = 'mysql://test@127.0.0.1:${port}/bank'
      const db = await mysql.createConnection(uri)
      const execute = (sql) => db.query(sql)`
    check(open, `${otherUpdate}return (await db.query(sql, [balance, id]))[0].affectedRows`, readOf(1))
  })

  it('reject a late write and are read exactly with node:sqlite', () => {
    const open = `import { DatabaseSync } from 'node:sqlite'
      const db = new DatabaseSync(':memory:')
      const execute = (sql) => db.exec(sql)`
    check(open, `${otherUpdate}return db.prepare(sql).run(balance, id).changes`, readOf(2))
  })
})

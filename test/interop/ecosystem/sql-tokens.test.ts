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
const [imports, withQuery = ''] = snippetOf(page, 'Protecting an SQL table').split('\n\n')
const withPrepare = `${withQuery.split('\n')[0]}\n${snippetOf(page, 'Protecting an SQL table', 1)}`
const readOf = (index: number): string => snippetOf(page, 'Reading a stored token', index)

describe('fencing tokens in SQL', () => {
  let folder: string
  before(() => {
    folder = installPacked('pg@8', 'mysql2@3')
  })
  after(() => rmSync(folder, { recursive: true }))

  /**
   * Runs a deposit by a holder that stalls, and one by its successor, with their statements in every order. `open`
   * defines `db` and `execute`, `affected` is the number of rows that `deposit` has updated, and `read` defines `largest`.
   */
  function check(open: string, deposit: string, affected: string, read: string): void {
    const steps = deposit.replaceAll(/^.*\bdb\./gm, 'yield\n$&')
    const program = `
      import { createTestEnsemble } from 'embedded-coord/testing'
      ${imports}
      ${open}
      await execute('CREATE TABLE account (id INT, balance INT, ${column})')
      await execute('INSERT INTO account (id, balance) VALUES (1, 0)')
      const [id, ensemble, outcomes] = [1, await createTestEnsemble({ size: 3 }), new Set()]
      const [a, b] = ensemble.coords
      async function* deposit(lock, amount) { ${steps}\n return amount * ${affected} }
      const orders = [...Array(64).keys()].map((n) => [...n.toString(2).padStart(6, '0')])
      for (const order of orders.filter((bits) => bits.filter(Number).length === 3)) {
        await execute('UPDATE account SET balance = 0')
        const former = await ensemble.until(a.lock('/ledger'))
        const deposits = [deposit(former, 100)]
        await deposits[0].next()
        ensemble.pause(a, 20_000)
        const current = await ensemble.until(b.lock('/ledger'))
        await deposits[deposits.push(deposit(current, 1)) - 1].next()
        let accepted = 0
        for (const holder of order) accepted += (await deposits[holder].next()).value ?? 0
        const [{ balance }] = await execute('SELECT balance FROM account')
        ${read}
        outcomes.add(\`accepted \${accepted}, stored \${balance}, exact \${largest === current.token}\`)
        await ensemble.until(Promise.all([former.release(), current.release(), ensemble.sleep(25_000)]))
      }
      console.log(JSON.stringify([...outcomes].sort()))
      process.exit()`
    const node = newestBinary('node-24')
    const output = execFileSync(node, ['--input-type=module'], { cwd: folder, input: program, timeout: 120_000 })
    assert.deepEqual(JSON.parse(output.toString()), [
      'accepted 1, stored 1, exact true',
      'accepted 101, stored 101, exact true',
    ])
  }

  it('lose no deposit beside a stalled holder, and are read exactly with pg', async function () {
    requireStore(this, 'postgres')
    await using server = await PostgresServer.create()
    const open = `import pg from 'pg'
      const db = new pg.Pool({ connectionString: '${server.url()}' })
      const execute = (sql) => db.query(sql).then(({ rows }) => rows)`
    check(open, withQuery, 'rowCount', readOf(0))
  })

  it('lose no deposit beside a stalled holder, and are read exactly with mysql2', async function () {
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
      const execute = (sql) => db.query(sql).then(([rows]) => rows)`
    const deposit = withQuery.replaceAll(/\$\d/g, '?').replaceAll(/\{ (rows|rowCount) \}/g, '[$1]')
    check(open, deposit, 'rowCount.affectedRows', readOf(1))
  })

  it('lose no deposit beside a stalled holder, and are read exactly with node:sqlite', () => {
    const open = `import { DatabaseSync } from 'node:sqlite'
      const db = new DatabaseSync(':memory:')
      const execute = (sql) => db.prepare(sql).all()`
    check(open, withPrepare, 'changes', readOf(2))
  })
})

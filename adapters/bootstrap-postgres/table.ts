/**
 * Runs the statements of the PostgreSQL adapters. Every request commits by itself and keeps no
 * session state, so a connection pooler in transaction mode can sit in between.
 */
import { messageOf } from '../../lib/base/errors.ts'
import { requireExact } from '../../lib/base/exact-text.ts'
import { shown } from '../../lib/base/foreign-text.ts'
import { codeOf } from '../../lib/base/system-errors.ts'
import { throwReason, untilAborted } from '../../lib/system/bounded-waits.ts'
import { type PostgresPool, queryWithTimeout } from './pool.ts'

export interface Table {
  readonly name: string
  readonly columns: string
  /** The privileges that the application's role needs. */
  readonly privileges: string
  /** The privileges that other roles must not inherit. */
  readonly revoked: string
}

/**
 * Creates the table, and revokes the access that other roles inherit from the schema's default privileges. Some
 * providers grant those to a role that anonymous HTTP clients use.
 */
const createTable = ({ name, columns, revoked }: Table): string => `do $$ declare other text; begin
  create table ${name} ${columns};
  for other in
    select distinct case grantee when 0 then 'public' else grantee::regrole::text end
    from pg_class, aclexplode(relacl) where pg_class.oid = '${name}'::regclass and grantee <> relowner
  loop
    execute 'revoke ${revoked} on ${name} from ' || other;
  end loop;
end $$`

/**
 * A `RETURNING` clause for writes. It yields one row if the write succeeds, and turns on `synchronous_commit` for
 * that transaction. With an asynchronous commit, a database crash could lose a write that the ensemble already relies
 * on.
 */
export const returningDurably = `returning case when current_setting('synchronous_commit') in ('off', 'local')
  then set_config('synchronous_commit', 'on', true) end`

/**
 * Returns a statement that selects one text column as `value`, and adds a row with a `fault` if the result may be
 * incomplete. A standby can lag, and row-level security without a policy for this role hides every row without an error.
 */
export const checkedSelect = ({ name }: Table, column: string, condition: string): string =>
  `select ${column} as value, null as fault from ${name} where ${condition}
  union all select null, 'standby' where pg_is_in_recovery()
  union all select null, 'hidden' where row_security_active('${name}'::regclass) and not exists (
    select from pg_policy, unnest(polroles) as grantee
    where polrelid = '${name}'::regclass and polpermissive and polcmd in ('r', '*')
      and case grantee when 0 then true else pg_has_role(grantee, 'usage') end)`

/** Returns the values of a {@link checkedSelect}, or throws if they may be incomplete. */
export function valuesOf({ name }: Table, rows: readonly unknown[]): string[] {
  return (rows as readonly { readonly value: string; readonly fault: string | null }[]).map(({ value, fault }) => {
    if (fault === 'standby')
      throw new Error(`the PostgreSQL server is a standby, which may lack rows. ${primaryAdvice}`)
    if (fault === 'hidden') throw new Error(`row-level security hides the rows of ${name}. ${policyAdvice(name)}`)
    return value
  })
}

const primaryAdvice = 'Connect the pool to the primary, with write access'
const policyAdvice = (table: string): string =>
  `As an administrator, run: create policy coord on ${table} to <the application's role> using (true)`

/** The SQLSTATE codes that the adapter handles. */
const undefinedTable = '42P01'
const serializationFailure = '40001'
const insufficientPrivilege = '42501'
const readOnlyTransaction = '25006'
const queryCanceled = '57014'
const lockNotAvailable = '55P03'
/** The codes with which `create table` fails if another session has created the table first. */
const createdConcurrently: ReadonlySet<string | undefined> = new Set(['23505', '42P07', '42710'])

const attemptsMax = 4
const nameLengthMax = 253

/** Validates an adapter's arguments. `kind` is `a lease` or `an archive`. */
export function checkArguments(adapter: string, kind: string, table: Table, pool: PostgresPool, name: string): void {
  // The message omits the value, which could be a connection string with a password.
  if (typeof (pool as Partial<PostgresPool> | undefined)?.query !== 'function')
    throw new TypeError(`${adapter} needs a Pool from the pg package: ${adapter}(new pg.Pool(…), 'orders')`)
  if (typeof name !== 'string' || name === '' || name.length > nameLengthMax || name.includes('\0'))
    throw new TypeError(
      `${adapter} needs ${kind} name of 1 to ${nameLengthMax} characters, such as 'orders', not ${shown(name)}`,
    )
  requireExact(`the name of ${adapter}`, name, `the rows ${shown(name)} of the table ${table.name}`)
}

/** Calls `query`, and creates the table if it is missing. */
export async function runOnTable(
  pool: PostgresPool,
  table: Table,
  query: () => Promise<readonly unknown[]>,
  signal: AbortSignal,
): Promise<readonly unknown[]> {
  try {
    return await untilAborted(retry(pool, table, query, signal), signal, throwReason)
  } catch (cause) {
    signal.throwIfAborted()
    throw new Error(explain(cause, table), { cause })
  }
}

/** A serialization failure is how a concurrent write surfaces if the default isolation level is above read committed. */
async function retry(
  pool: PostgresPool,
  table: Table,
  query: () => Promise<readonly unknown[]>,
  signal: AbortSignal,
): Promise<readonly unknown[]> {
  for (let attempt = 1; ; attempt += 1) {
    signal.throwIfAborted()
    try {
      return await query()
    } catch (error) {
      const code = codeOf(error)
      if (attempt === attemptsMax || (code !== undefinedTable && code !== serializationFailure)) throw error
      if (code === undefinedTable) await ensureTable(pool, table)
    }
  }
}

async function ensureTable(pool: PostgresPool, table: Table): Promise<void> {
  try {
    await queryWithTimeout(pool, createTable(table))
  } catch (error) {
    if (!createdConcurrently.has(codeOf(error))) throw error
  }
}

function explain(error: unknown, { name: table, columns, privileges }: Table): string {
  // A failed connection to a host with several addresses is an AggregateError with an empty message.
  const failure = `the PostgreSQL query failed: ${messageOf(error) || codeOf(error)}`
  if (codeOf(error) === insufficientPrivilege && failure.includes('row-level security'))
    return `${failure}. ${policyAdvice(table)}`
  if (codeOf(error) === insufficientPrivilege)
    return `${failure}. As an administrator, run: create table if not exists ${table} ${columns}; grant ${privileges} on ${table} to <the application's role>`
  if (codeOf(error) === readOnlyTransaction) return `${failure}. ${primaryAdvice}`
  if (codeOf(error) === queryCanceled || codeOf(error) === lockNotAvailable)
    return `${failure}. Look in pg_stat_activity for a session that locks ${table}`
  return failure
}

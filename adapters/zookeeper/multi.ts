/**
 * The wire format of multi requests and responses: a list of (header, record) pairs, terminated by a header with `done`
 * set. The header's type determines the record's schema. In a response, type -1 denotes an error.
 */
import {
  bool,
  int,
  type JuteReader,
  type JuteWriter,
  MarshallingError,
  record,
  type Schema,
  type TypeOf,
} from './jute.ts'
import { opcodes } from './protocol.ts'
import {
  childrenResponse,
  createRequest,
  createTtlRequest,
  dataResponse,
  pathResponse,
  pathStatResponse,
  pathVersionRequest,
  pathWatchRequest,
  setDataRequest,
  statResponse,
} from './records.ts'

const multiHeader = record({ type: int, done: bool, error: int })
const end = { type: -1, done: true, error: -1 }
const empty = record({})

/** The schema of a read request inside a multi. The `watch` field is present on the wire but ignored. */
const unwatched: Schema<{ readonly path: string }> = {
  bytesMin: pathWatchRequest.bytesMin,
  read: (reader) => ({ path: pathWatchRequest.read(reader).path }),
  write: (writer, { path }) => pathWatchRequest.write(writer, { path, watch: false }),
}

const requests = {
  create: createRequest,
  create2: createRequest,
  createContainer: createRequest,
  createTTL: createTtlRequest,
  delete: pathVersionRequest,
  check: pathVersionRequest,
  setData: setDataRequest,
  getData: unwatched,
  getChildren: unwatched,
}

const results = {
  create: pathResponse,
  create2: pathStatResponse,
  delete: empty,
  check: empty,
  setData: statResponse,
  getData: dataResponse,
  getChildren: childrenResponse,
  error: record({ error: int }),
}

export type WireOperation = {
  readonly [K in keyof typeof requests]: { readonly type: K; readonly request: TypeOf<(typeof requests)[K]> }
}[keyof typeof requests]

export type WireResult = {
  readonly [K in keyof typeof results]: { readonly type: K } & TypeOf<(typeof results)[K]>
}[keyof typeof results]

/** Returns the key of `table` that corresponds to an opcode. Throws if there is none. */
function opcodeNameIn<T extends object>(table: T, opcode: number): keyof T & keyof typeof opcodes {
  const names = Object.keys(table) as (keyof T & keyof typeof opcodes)[]
  const name = names.find((candidate) => opcodes[candidate] === opcode)
  if (name === undefined) throw new MarshallingError(`unsupported operation type ${opcode} in a multi`)
  return name
}

/** Builds the schema of a multi's item list. `errorOf` supplies the `error` field of each item's header. */
function items<T extends { readonly type: keyof typeof opcodes }>(
  read: (reader: JuteReader, opcode: number) => T,
  write: (writer: JuteWriter, item: T) => void,
  errorOf: (item: T) => number,
): Schema<readonly T[]> {
  return {
    bytesMin: multiHeader.bytesMin,
    read: (reader) => {
      const all: T[] = []
      for (let header = multiHeader.read(reader); !header.done; header = multiHeader.read(reader))
        all.push(read(reader, header.type))
      return all
    },
    write: (writer, all) => {
      for (const item of all) {
        multiHeader.write(writer, { type: opcodes[item.type], done: false, error: errorOf(item) })
        write(writer, item)
      }
      multiHeader.write(writer, end)
    },
  }
}

export const multiRequest: Schema<readonly WireOperation[]> = items<WireOperation>(
  (reader, opcode) => {
    const type = opcodeNameIn(requests, opcode)
    return { type, request: requests[type].read(reader) } as WireOperation
  },
  (writer, { type, request }) => requests[type].write(writer, request as never),
  () => -1,
)

/** Maps an opcode to its result type. `createContainer` and `createTTL` have the same result as `create2`. */
const typeOfResult = (opcode: number): keyof typeof results =>
  opcode === opcodes.createContainer || opcode === opcodes.createTTL ? 'create2' : opcodeNameIn(results, opcode)

export const multiResponse: Schema<readonly WireResult[]> = items<WireResult>(
  (reader, opcode) => {
    const type = typeOfResult(opcode)
    return { type, ...results[type].read(reader) } as WireResult
  },
  (writer, result) => results[result.type].write(writer, result as never),
  (result) => (result.type === 'error' ? result.error : 0),
)

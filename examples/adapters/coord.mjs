/** The command-line tool for members on these adapters: `node coord.mjs status --peers tcp://127.0.0.1:7401`. */
import { runCli } from 'embedded-coord/adapters/cli'
import { SqliteStorage } from './sqlite-storage.ts'
import { TcpTransport } from './tcp-transport.ts'

await runCli(process.argv.slice(2), {
  transport: new TcpTransport(0),
  storage: (file) => new SqliteStorage(file),
})

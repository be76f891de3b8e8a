import { join } from './join.mjs'
import { poolOf } from './pool.mjs'

const coord = await join('observer')
const pool = poolOf(await coord.services.watch('web'))

const timer = setInterval(
  async () => {
    try {
      const { body } = await pool.request({ method: 'GET', path: '/', signal: AbortSignal.timeout(10_000) })
      console.log(await body.text())
    } catch (error) {
      console.log(`failed: ${error.message}`)
    }
  },
  Number(process.env.INTERVAL_MS ?? 500),
)

async function shutDown() {
  clearInterval(timer)
  await pool.close()
  await coord.close()
}
let stopping // a signal can arrive twice
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => (stopping ??= shutDown()))

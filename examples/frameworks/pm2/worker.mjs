// The member's name, port and founders are derived from the instance number and count that PM2 sets.
import { joinEnsemble, memberFromEnvironment } from 'embedded-coord'

const member = await memberFromEnvironment({ port: Number(process.env.COORD_PORT ?? 7400) })
const coord = await joinEnsemble({
  ...member,
  storage: `${import.meta.dirname}/data/${member.name}`,
  memoryBudget: 64 * 2 ** 20, // leaves room for the application within the heap limit in ecosystem.config.cjs
})
coord.singleton('mailer', (term) => {
  const timer = setInterval(() => console.log(`${coord.member.name} is sending emails`), 1000)
  term.signal.addEventListener('abort', () => clearInterval(timer)) // before another process takes over
})
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => coord.close().then(() => process.exit()))

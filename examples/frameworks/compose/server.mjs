// One of three containers. The member's name, address and peers are derived from the host name, such as orders-1.
import { joinEnsemble, memberFromEnvironment } from 'embedded-coord'

const coord = await joinEnsemble({
  ...(await memberFromEnvironment({ size: 3 })),
  secret: process.env.COORD_SECRET,
  memoryBudget: 64 * 2 ** 20, // leaves room for the application within 512 MiB
  storage: '/data/coord',
})

coord.singleton('mailer', (term) => {
  const timer = setInterval(() => console.log(`${coord.member.name} is sending emails`), 1000)
  term.signal.addEventListener('abort', () => clearInterval(timer))
})
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => coord.close())

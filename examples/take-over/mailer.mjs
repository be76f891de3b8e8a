import { homedir } from 'node:os'
import { joinEnsemble } from 'embedded-coord'

// Processes on one machine that use the same directory share a member.
const coord = await joinEnsemble({ share: `${homedir()}/.mailer-coord` })
console.log(`${process.pid} has joined`)

coord.singleton('mailer', (term) => {
  const timer = setInterval(() => console.log(`${process.pid} is sending emails`), 1000)
  term.signal.addEventListener('abort', () => clearInterval(timer)) // before another process starts
})

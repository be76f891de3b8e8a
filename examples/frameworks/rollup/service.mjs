import { joinEnsemble } from 'embedded-coord'

const coord = await joinEnsemble({ listen: { port: 0 }, storage: 'memory' })
console.log(`joined as ${coord.member.address}`)
await coord.close()

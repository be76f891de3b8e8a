import { joinEnsemble } from 'embedded-coord'

const coord = await joinEnsemble()
await coord.create('/greeting')
await coord.close()
console.log('ok')

import { joinEnsemble } from 'embedded-coord'

async function main() {
  const coord = await joinEnsemble({ listen: { port: 0 }, storage: 'memory' })
  console.log(`joined as ${coord.member.address}`)
  await coord.close()
}

void main()

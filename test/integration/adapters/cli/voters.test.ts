/** `status`, `can-stop` and `voters` with five members on three loopback addresses, each in a zone of its own. */
import assert from 'node:assert/strict'
import { type Coord, joinEnsemble } from '../../../../lib/index.ts'
import { freePorts } from '../../../support/free-ports.ts'
import { until } from '../../../support/until.ts'
import { runCli } from '../run-cli.ts'

describe('the commands for voters', () => {
  const secret = 'the secret of the tests of placement'
  const hosts = [1, 2, 3, 1, 1]
  let coords: Coord[] = []
  let peers: string[]
  before(async function () {
    if (process.platform !== 'linux') this.skip()
    const listens = (await freePorts(5)).map((port, index) => ({ host: `127.0.0.${hosts[index]}`, port }))
    peers = listens.slice(0, 3).map(({ host, port }) => `ws://${host}:${port}`)
    coords = await Promise.all(
      listens.map((listen, index) =>
        joinEnsemble({ name: `m${index}`, listen, storage: 'memory', peers, secret, zone: `z${hosts[index]}` }),
      ),
    )
    for (const { member } of coords) member.on('warning', () => {})
  })
  after(() => Promise.all(coords.map((coord) => coord.close())))
  const cli = (line: string, at = peers.join()) =>
    runCli([...line.split(' '), '--timeout', '50'], { COORD_PEERS: at, COORD_SECRET: secret })
  const untilSaid = (line: string, pattern: RegExp) =>
    until(`${line}: ${pattern}`, async () => pattern.test((await cli(line)).text))

  it('show machines and zones, and whether each can stop', async () => {
    await untilSaid('status --json', /"criticalZones":\[\]/)
    // The addresses differ, but all members share this kernel.
    assert.match((await cli('status')).out, /Does not survive the loss of 127\.0\.0\.\d\n/)
    for (const machine of ['m3', '127.0.0.1', '127.0.0.2'])
      await untilSaid(`can-stop --machine ${machine}`, /^no: without (m\d, ){5}/)
    assert.match((await cli('status')).out, /MACHINE +ZONE[\s\S]*m3 +observer .* 127\.0\.0\.\d +z1/)
    for (const selector of ['--zone z1', 'm0 m3 m4'])
      await untilSaid(`can-stop ${selector}`, /^yes: without m0, m[34], m[34],/)
    const { code, out } = await cli('can-stop m0 m1')
    assert.deepEqual([code, out.split(',')[0]], [1, 'no: without m0'])
    assert.match((await cli('can-stop --zone z9')).error, /unknown zone "z9" \(known zones: z1, z2, z3\)/)
  })

  it('promote, demote and remove members, and record that', async () => {
    for (const line of ['5', 'promote m3', 'promote m4']) assert.equal((await cli(`voters ${line}`)).code, 0)
    await untilSaid('status --json', /"criticalZones":\["z1"\]/)
    assert.equal((await cli('can-stop --zone z1')).code, 1)
    assert.match((await cli('voters demote m4 --reason crowded')).out, /m4 +no/)
    const removal = await cli('voters remove m3', coords[3]?.member.address)
    assert.deepEqual([removal.code, removal.out.includes('m3')], [0, false], removal.text)
    assert.match((await cli('history')).out, /remove m3[\s\S]*demote m4.*crowded[\s\S]*promote m4/)
    assert.match((await cli('voters promote typo')).error, /no member named 'typo'/)
  })

  it('reject a change that would end the quorum', async () => {
    assert.match((await cli('voters demote m1')).error, /Only one voter remains/)
    await untilSaid('status', /an operator demoted .*m1/)
    assert.equal((await cli('voters demote m2')).code, 0)
    assert.match((await cli('voters demote m0')).error, /must remain a voter/)
  })
})

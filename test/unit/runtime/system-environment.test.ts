/** The options that `memberFromEnvironment` derives for each replica of an orchestrator. */
import assert from 'node:assert/strict'
import { joinEnsemble, memberFromEnvironment } from '../../../lib/index.ts'
import { type Environment, memberFromEnvironment as memberFrom } from '../../../lib/runtime/system-environment.ts'
import { freePorts } from '../../support/free-ports.ts'

const nowhere: Environment = { variables: {}, hostname: 'laptop', hosts: async () => '', names: async () => [] }

function pod(number: number, hosts?: string): Environment {
  const hostname = `orders-${number}`
  const own = `# Kubernetes-managed hosts file.\n127.0.0.1\tlocalhost\n10.1.0.${number}\t${hostname}.orders.shop.svc.cluster.local\t${hostname}\n`
  return { ...nowhere, variables: { KUBERNETES_SERVICE_HOST: '10.0.0.1' }, hostname, hosts: async () => hosts ?? own }
}

const instance = (number: number, instances = 3): Environment => ({
  ...nowhere,
  variables: { NODE_APP_INSTANCE: `${number}`, instances: `${instances}`, name: 'mailer' },
})

describe('memberFromEnvironment', () => {
  it('uses the domain of the headless service in a StatefulSet', async () => {
    const at = (number: number): string => `ws://orders-${number}.orders.shop.svc.cluster.local:7400`
    const peers = [at(0), at(1), at(2)]
    assert.deepEqual(await memberFrom({ size: 3 }, pod(1)), {
      name: 'orders-1',
      listen: { port: 7400, host: '0.0.0.0' },
      advertise: at(1),
      peers,
    })
    // A replica beyond `size` joins the same founders.
    const fourth = await memberFrom({ size: 3 }, pod(3))
    assert.deepEqual([fourth.advertise, fourth.peers], [at(3), peers])
  })

  it("reads the variable that PM2's instance_var names, unless a numbered container passes size", async () => {
    const variables = { instance_var: 'ID', ID: '1', instances: '3', name: 'mailer' }
    for (const hostname of ['server', 'web-1'])
      assert.deepEqual(await memberFrom({}, { ...nowhere, hostname, variables }), await memberFrom({}, instance(1)))
    assert.equal((await memberFrom({ size: 3 }, { ...nowhere, hostname: 'web-1', variables })).name, 'web-1')
  })

  it('supports StatefulSets with FQDN host names or ordinals that start at 1', async () => {
    const full = { ...pod(1), hostname: 'orders-1.orders.shop.svc.cluster.local' }
    assert.deepEqual(await memberFrom({ size: 3 }, full), await memberFrom({ size: 3 }, pod(1)))
    const { peers } = await memberFrom({ size: 3, first: 1 }, pod(1))
    assert.deepEqual(
      peers.map((peer) => /orders-\d/.exec(peer)?.[0]),
      ['orders-1', 'orders-2', 'orders-3'],
    )
    await assert.rejects(memberFrom({ size: 3, first: 2 }, pod(1)), /must be the ordinal of the first replica/)
  })

  it('listens on all IPv6 addresses in an IPv6 cluster', async () => {
    const hosts = 'fd00::7\torders-0.orders.shop.svc.cluster.local\torders-0\n'
    assert.equal((await memberFrom({ size: 3 }, pod(0, hosts))).listen.host, '::')
  })

  it('derives the peer addresses from a numbered host name or a Docker Compose container name', async () => {
    const named = await memberFrom({ size: 3, port: 7500, scheme: 'wss' }, { ...nowhere, hostname: 'orders-2' })
    assert.equal(named.advertise, 'wss://orders-2:7500')
    assert.deepEqual(named.peers, ['wss://orders-1:7500', 'wss://orders-2:7500', 'wss://orders-3:7500'])
    const replica = { ...nowhere, hostname: '4f1c2ab90d3e', names: async () => ['shop-orders-3.shop_default'] }
    const { name, peers } = await memberFrom({ size: 3 }, replica)
    assert.equal(name, 'shop-orders-3')
    assert.deepEqual(peers, ['ws://shop-orders-1:7400', 'ws://shop-orders-2:7400', 'ws://shop-orders-3:7400'])
  })

  it('does not mistake a host name that encodes an IP address for a numbered replica', async () => {
    for (const hostname of ['ip-10-0-3-17', 'ec2-3-91-0-2', '10-0-3-2', 'vm_192_168_0_1']) {
      await assert.rejects(memberFrom({ size: 3 }, { ...nowhere, hostname }), /name, listen, advertise and peers/)
      const byReverseDns = { ...nowhere, hostname: 'build', names: async () => [`${hostname}.ec2.internal`] }
      await assert.rejects(memberFrom({ size: 3 }, byReverseDns), /name, listen, advertise and peers/)
    }
  })

  it('keeps the leading zeros of a replica number in the addresses', async () => {
    const { advertise, peers } = await memberFrom({ size: 2 }, { ...nowhere, hostname: 'web-02' })
    assert.deepEqual([advertise, peers], ['ws://web-02:7400', ['ws://web-01:7400', 'ws://web-02:7400']])
  })

  it('assigns each PM2 instance its own port', async () => {
    assert.deepEqual(await memberFrom({}, instance(2)), {
      name: 'mailer-2',
      listen: { port: 7402, host: '127.0.0.1' },
      advertise: 'ws://127.0.0.1:7402',
      peers: ['ws://127.0.0.1:7400', 'ws://127.0.0.1:7401', 'ws://127.0.0.1:7402'],
    })
  })

  it('does not treat a single PM2 instance in a container as the whole ensemble', async () => {
    await assert.rejects(memberFrom({}, instance(0, 1)), /size must be the number of founders/)
    const { advertise } = await memberFrom({ size: 3 }, { ...instance(0, 1), hostname: 'orders-2' })
    assert.equal(advertise, 'ws://orders-2:7400')
  })

  it('specifies the missing setting in its error messages', async () => {
    await assert.rejects(memberFrom({ size: 3 }, nowhere), /laptop is not a numbered replica.*yourself/)
    await assert.rejects(memberFrom({}, pod(0)), /size must be the number of founders/)
    await assert.rejects(
      memberFrom({ size: 3 }, { ...pod(0), hostname: 'orders-7c9d-x2x' }),
      /run them in a StatefulSet/,
    )
    await assert.rejects(memberFrom({ size: 3 }, pod(0, '10.0.0.1 orders-0')), /headless service.*serviceName/)
    await assert.rejects(memberFromEnvironment({ size: 3, port: 0 }), /port must be/)
  })

  it('returns options that let the instances bootstrap an ensemble', async () => {
    let [port, next] = (await freePorts(2)) as [number, number]
    while (next !== port + 1) [port, next] = (await freePorts(2)) as [number, number]
    const given = await Promise.all([0, 1].map((number) => memberFrom({ port }, instance(number, 2))))
    const coords = await Promise.all(given.map((options) => joinEnsemble({ ...options, storage: 'memory' })))
    assert.deepEqual(coords[0]?.member.members.map(({ name }) => name).sort(), ['mailer-0', 'mailer-1'])
    for (const coord of coords) await coord.close()
  })
})

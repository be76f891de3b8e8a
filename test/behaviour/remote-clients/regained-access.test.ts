/** A client that was denied gets a gap although the member that has withheld the events no longer serves it. */
import assert from 'node:assert/strict'
import { digestId } from '../../../lib/index.ts'
import { collectWarnings } from '../../support/warnings.ts'
import { VirtualFleet } from './fleet.ts'

const aclOf = (...users: string[]) =>
  users.map((user) => ({ scheme: 'digest', id: digestId(user, 'pw'), permissions: 'cdrwa' }))

describe('a remote client that regains access @slow', () => {
  for (const failure of ['its member crashes', 'all members restart'])
    for (const cure of ['an ACL before', 'an ACL after', 'an identity after', 'nothing after'])
      it(`gets its gaps from ${cure} ${failure}`, async () => {
        using _ = collectWarnings()
        await using fleet = await VirtualFleet.start({ members: 3, durable: true })
        const settle = (call: Promise<unknown>) => fleet.until(call).then(() => fleet.advance(1000))
        const service = fleet.connect<unknown>({ valueEncoding: 'json', sessionTimeoutMs: 30_000 })
        await settle(service.client.addAuth('digest', 'service:pw'))
        const serving = fleet.serving()
        const { client: shop } = fleet.connect<unknown>({ valueEncoding: 'json', sessionTimeoutMs: 30_000 })
        await settle(shop.addAuth('digest', 'shop:pw'))
        await settle(shop.create('/shop', undefined, { acl: aclOf('shop', 'service') }))
        const publish = () => settle(shop.topic('/shop/prices').publish(1))
        await publish()
        const heard = { subscriber: [] as string[], watch: [] as string[] }
        const [onMessage, onEvent, onLoss, onGap] = ['event', 'gap'].flatMap((what) =>
          Object.values(heard).map((list) => () => void list.push(what)),
        ) as [() => void, () => void, () => void, () => void]
        await settle(service.client.topic('/shop/prices').subscribe(onMessage, { onGap: onLoss }))
        await settle(service.client.addWatch('/shop', 'persistent-recursive', onEvent, { onGap }))
        await settle(shop.setAcl('/shop', aclOf('shop')))
        await publish()
        await fleet.advance(5000)

        const allow = () => settle(shop.setAcl('/shop', aclOf('shop', 'service')))
        if (cure === 'an ACL before') {
          fleet.isolate(service)
          await allow()
        }
        const failed = failure === 'its member crashes' ? [serving] : fleet.machines
        for (const machine of failed) fleet.crash(machine)
        if (failed.length > 1) await fleet.until(Promise.all(failed.map((machine) => fleet.startMember(machine))))
        fleet.world.network.heal()
        await fleet.advance(25_000)
        if (cure === 'an ACL after') await allow()
        if (cure === 'an identity after') await settle(service.client.addAuth('digest', 'shop:pw'))
        await publish()
        for (const [kind, list] of Object.entries(heard))
          assert.match(list.join(), cure === 'nothing after' ? /^$/ : /^gap(,event)+$/, `${kind}: ${list.join()}`)
      })
})

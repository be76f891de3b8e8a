/** Code that the types must reject. The other programs here are code that they must accept. */
import { joinEnsemble } from 'embedded-coord'

interface Order {
  readonly id: string
  readonly items: number
}

const bytes = await joinEnsemble()
await bytes.create('/raw', new Uint8Array([1]))
// @ts-expect-error Without an encoding, data are bytes.
await bytes.create('/text', 'text')
// @ts-expect-error `consul` is not a supported discovery source.
await joinEnsemble({ listen: { port: 7400 }, storage: 'memory', peers: { consul: 'orders' } })

const texts = await joinEnsemble({ valueEncoding: 'utf8' })
// @ts-expect-error Values are strings here.
await texts.setData('/result', 5)
const [changed] = await texts.multi([{ type: 'setData', path: '/result', data: 'done' }])
// @ts-expect-error A setData has no path in its result.
console.log(changed.path)

const orders = texts.namespace<Order>('/orders', { valueEncoding: 'json' })
// @ts-expect-error An order has items.
await orders.create('/o-', { id: 'b' })
// @ts-expect-error There is no such mode.
await orders.create('/o-', { id: 'b', items: 2 }, { mode: 'forever' })
// @ts-expect-error no such event
orders.elect('/leader').on('won', () => {})

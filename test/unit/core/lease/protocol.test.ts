import assert from 'node:assert/strict'
import { epochMax, zxidZero } from '../../../../lib/base/zxid.ts'
import { type LeaseAction, type LeaseMember, LeaseProtocol } from '../../../../lib/core/lease/protocol.ts'
import { decodeRecord, encodeRecord, type LeaseRecord } from '../../../../lib/core/lease/record.ts'
import { driftAdjustedMs } from '../../../../lib/ports/clock-drift.ts'

const current: LeaseRecord = { cluster: 'current', epoch: 7, addresses: ['a'], replaceAfterMs: 30_000 }
const newcomer: LeaseMember = {
  cluster: '',
  address: 'b',
  isFollowing: false,
  isLeaving: false,
  leaderEpoch: undefined,
  addresses: [],
  zxid: zxidZero,
  connectedReplica: undefined,
}
const leader: LeaseMember = { ...newcomer, cluster: 'current', leaderEpoch: 8 }

/** Runs one process's protocol against a record that no other process changes. */
class Process {
  readonly protocol = new LeaseProtocol({ id: 'self', replaceAfterMs: 30_000, driftAdjusted: driftAdjustedMs }, 0)
  readonly written: string[] = []
  readonly #member: LeaseMember
  text: string | undefined
  now = 0
  wallMs = 0
  callMs = 0
  failing: readonly LeaseAction['type'][] = []

  constructor(member: LeaseMember, record: LeaseRecord | undefined) {
    this.#member = member
    this.text = record && encodeRecord(record, 'initial')
    // A member has joined its ensemble through an earlier read.
    if (member.cluster !== '') this.protocol.onRead(this.text, 0)
  }

  get record(): LeaseRecord | undefined {
    return decodeRecord(this.text ?? '')
  }

  /** Performs actions until the clock reaches `until`, or until the member has to change its ensemble. */
  run(until: number): LeaseAction | undefined {
    while (this.now < until) {
      const action = this.protocol.next(this.#member, { now: this.now, wallMs: this.wallMs })
      if (action.type === 'bootstrap' || action.type === 'rejoin') return action
      this.now += action.type === 'wait' ? action.ms : this.callMs
      if (this.failing.includes(action.type)) this.protocol.onFailed(this.now)
      else if (action.type === 'read') this.protocol.onRead(this.text, this.now)
      else if (action.type === 'write') {
        const isWritten = action.expected === this.text
        if (isWritten) this.text = action.text
        if (isWritten) this.written.push(action.text)
        this.protocol.onWritten(isWritten, this.now)
      }
    }
    return undefined
  }
}

describe('LeaseProtocol', () => {
  it('renews the lease every 2 s, writing a unique value each time', () => {
    const process = new Process(leader, current)
    process.run(9000)
    assert.equal(new Set(process.written).size, 5)
  })

  it('treats the lease as valid for half of replaceAfterMs after a renewal is sent, minus a clock drift margin', () => {
    const process = new Process(leader, current)
    process.callMs = 1000
    process.now = 1000
    process.run(2000)
    const { renewedEpoch, validUntil } = process.protocol.grant(process.now)
    assert.deepEqual([renewedEpoch, Math.floor(validUntil)], [8, 1000 + 14_970])
  })

  it('never lowers the recorded epoch', () => {
    const process = new Process(leader, { ...current, epoch: 9 })
    process.run(4000)
    assert.deepEqual(process.written, [])
  })

  describe('after failed writes', () => {
    /** Fails one write, and returns for how long the process then backs off, although its reads succeed. */
    function failWrite(process: Process, callMs = 0): number {
      process.protocol.closingWrite('current', process.record?.epoch ?? 0, process.now)
      process.now += callMs
      const { protocol, now } = process
      protocol.onFailed(now)
      protocol.onRead(process.text, now)
      let ms = 0
      while (protocol.grant(now + ms).isBackingOff) ms += 100
      process.now += ms
      return ms
    }

    it('backs off for a time that doubles from 1 s to a third of replaceAfterMs', () => {
      const process = new Process(leader, current)
      assert.deepEqual(
        Array.from({ length: 6 }, () => failWrite(process)),
        [1000, 2000, 4000, 8000, 10_000, 10_000],
      )
    })

    it('backs off for longer if the write was slow to fail', () => {
      assert.equal(failWrite(new Process(leader, current), 4000), 10_000)
    })

    it('resets the backoff after a successful write, and after replaceAfterMs without a failure', () => {
      const process = new Process(leader, current)
      const failTwice = (): number[] => [failWrite(process), failWrite(process)]
      failTwice()
      process.run(process.now + 2000)
      assert.deepEqual(failTwice(), [1000, 2000])
      process.now += 30_000
      assert.deepEqual(failTwice(), [1000, 2000])
    })
  })

  it('does not count a lease store outage towards replaceAfterMs', () => {
    const process = new Process(newcomer, current)
    process.run(15_000)
    process.failing = ['read', 'write']
    process.run(100_000)
    process.failing = []
    assert.equal(process.run(200_000)?.type, 'bootstrap')
    assert.equal(process.now, 116_000)
  })

  it('waits the full replaceAfterMs before bootstrapping if the lease record is missing, and restarts the wait if the record is deleted', () => {
    const process = new Process(newcomer, undefined)
    process.run(29_000)
    process.text = undefined
    assert.equal(process.run(100_000)?.type, 'bootstrap')
    assert.equal(process.now, 59_000)
  })

  it('uses the replaceAfterMs from the lease record if it exceeds the locally configured value', () => {
    const process = new Process(newcomer, { ...current, replaceAfterMs: 60_000 })
    process.run(100_000)
    assert.equal(process.now, 60_000)
  })

  it('bootstraps with an epoch that exceeds the recorded epoch and stays in range, even if the wall clock is centuries ahead', () => {
    const [behind, ahead] = [new Process(newcomer, current), new Process(newcomer, current)]
    ahead.wallMs = 1e13
    for (const process of [behind, ahead]) process.run(100_000)
    assert.deepEqual([behind.record?.epoch, ahead.record?.epoch], [8, epochMax >> 1])
  })

  it('makes the member rejoin if the lease belongs to a newer ensemble, but ignores a stale record from an older ensemble', () => {
    const process = new Process({ ...newcomer, cluster: 'current' }, current)
    process.text = encodeRecord({ ...current, cluster: 'earlier', epoch: 6 }, 'stale')
    assert.equal(process.run(3000), undefined)
    process.text = encodeRecord({ ...current, cluster: 'later', epoch: 8 }, 'later')
    assert.deepEqual(process.run(6000), { type: 'rejoin', cluster: 'later' })
  })
})

describe('decodeRecord', () => {
  it('restores an encoded record, including zxids above 2⁵³', () => {
    const zxid = 2n ** 62n + 1n
    const bid = { by: 'a', zxid, waitedMs: 1, callMs: 2 }
    const record = { ...current, bid, predecessor: { clusterId: 'old', ending: 'lost', keptZxid: zxid } } as const
    assert.deepEqual(decodeRecord(encodeRecord(record, 'nonce')), record)
  })

  it('returns undefined for a malformed record', () => {
    const fields = [
      { epoch: -1 },
      { epoch: 2 ** 31 },
      { addresses: [1] },
      { replaceAfterMs: '1' },
      { bid: {} },
      { bid: null },
    ]
    const texts = ['', 'null', '[]', ...fields.map((wrong) => JSON.stringify({ format: 1, ...current, ...wrong }))]
    for (const text of texts) assert.equal(decodeRecord(text), undefined, text)
  })
})

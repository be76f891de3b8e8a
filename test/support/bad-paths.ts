/** Network paths that carry small frames but not large ones, as with a wrong MTU or a faulty middlebox. */
import type { FrameFate, VirtualConnection } from '../../lib/testing/virtual-connection.ts'
import type { BrokenTransport } from '../../lib/testing/virtual-network.ts'

export class BadPaths implements BrokenTransport {
  smallBytesMax = 1400
  /** Whether this direction loses large frames. As in TCP, nothing overtakes such a frame, not even the close. */
  loses: (from: string, to: string, bytes: number) => boolean = () => false
  /** Whether a large frame in this direction resets its connection. */
  resets: (from: string, to: string) => boolean = () => false

  fateOf(): FrameFate {
    return { type: 'kept' }
  }

  onConnected(far: string, near: string, connection: VirtualConnection): void {
    const [send, close] = [connection.send.bind(connection), connection.close.bind(connection)]
    let isStuck = false
    connection.send = (frame) => {
      const isLarge = frame.length > this.smallBytesMax
      isStuck ||= isLarge && this.loses(near, far, frame.length)
      if (isLarge && this.resets(near, far)) connection.breakOff('reset')
      else if (!isStuck) send(frame)
    }
    connection.close = (reason) => (isStuck ? connection.breakHalf('closed') : close(reason))
  }
}

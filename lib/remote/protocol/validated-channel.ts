/** The connecting side's defence against a faulty server. */
import { messageOf } from '../../base/errors.ts'
import type { Shape } from '../../base/shapes.ts'
import type { Channel, ChannelHandlers } from './channel.ts'

interface ValidatedHandlers<Message> extends Omit<ChannelHandlers, 'message'> {
  message(message: Message): void
  /** Called before the channel is closed because of a malformed message. */
  malformed?(reason: string): void
}

const malformedText = 'the peer is not an embedded-coord member, or runs an incompatible version'

/**
 * Opens a channel that closes if a message lacks the given shape or makes the handler throw. Catching alone would not
 * suffice, because parts of a message are read in later event-loop turns.
 */
export function openValidated<Message>(channel: Channel, shape: Shape, handlers: ValidatedHandlers<Message>): void {
  channel.open({
    ...handlers,
    message: (message) => {
      try {
        if (!shape.accepts(message)) throw new TypeError('it sent a malformed message')
        handlers.message(message as Message)
      } catch (error) {
        const reason = `${malformedText}: ${messageOf(error)}`
        handlers.malformed?.(reason)
        channel.close(reason)
      }
    },
  })
}

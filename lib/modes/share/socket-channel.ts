/**
 * Channels over the sockets between the process that hosts a shared member and the other processes that use the member.
 */
import type { Socket } from 'node:net'
import { featureLevel } from '../../core/features.ts'
import type { Channel } from '../../remote/protocol/channel.ts'
import { frameChannel } from '../../remote/protocol/frame-channel.ts'
import { StreamConnection } from '../../remote/protocol/stream-connection.ts'
import { answerBytesMax, callBytesMax } from '../../remote/protocol/weight.ts'

/** Creates the host process's end of a channel, for a socket that another process has connected. */
export function channelToNonHost(socket: Socket): Channel {
  return frameChannel(new StreamConnection(socket, { frameBytesMax: callBytesMax, bufferedBytesMax: answerBytesMax }))
}

/**
 * Creates a channel to the process that hosts the shared member. The channel adds this process's feature level to the
 * first message, so that the host process can check whether this process would be able to take over.
 */
export function channelToHost(socket: Socket, levelMax: number = featureLevel): Channel {
  const limits = { frameBytesMax: answerBytesMax, bufferedBytesMax: answerBytesMax }
  const channel = frameChannel(new StreamConnection(socket, limits))
  let hasGreeted = false
  return {
    open: (handlers) => channel.open(handlers),
    send: (message) => {
      channel.send(hasGreeted ? message : { ...(message as object), level: featureLevel, levelMax })
      hasGreeted = true
    },
    close: (reason) => channel.close(reason),
  }
}

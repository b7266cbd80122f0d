import type { IncomingMessage } from 'node:http'
import type { Socket } from 'node:net'

/** The parts of a request that identify the caller and the call. */
export type RequestHead = Pick<IncomingMessage, 'method' | 'url' | 'headers'> & {
  readonly socket: Partial<Pick<Socket, 'remoteAddress' | 'remotePort' | 'localAddress'>>
}

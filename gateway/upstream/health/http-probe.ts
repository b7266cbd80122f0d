import { once } from 'node:events'
import type { Socket } from 'node:net'
import { HEAD_BYTES_MAX } from '#shared/base/bounds.ts'
import type { ActiveCheck } from '#shared/routing/types.ts'
import { http } from '../../base/node-http.ts'
import { CHECK_RESPONSE_BYTES_MAX, probeHttp2 } from './http2-probe.ts'
import { connect, isOnOtherPort, USER_AGENT, type CheckRequest } from './probe-session.ts'
import { RELAY_MARK } from '#shared/net/relay-mark.ts'

/**
 * Checks a target with a GET in the target's own protocol. Returns null for a healthy status, or else the reason.
 * Another port may belong to another server. There, plain targets are checked over HTTP/1.1, and TLS targets over what
 * they choose.
 */
export async function probeHttp(asked: CheckRequest): Promise<string | null> {
  const { target, check, signal } = asked
  const protocol = isOnOtherPort(asked) && check.protocol === 'http2' ? 'auto' : check.protocol
  if (protocol === 'http2') return getOverHttp2(asked, connect(asked, ['h2']))
  const mayChoose = protocol === 'auto' && target.isTls
  const socket = connect(asked, mayChoose ? ['h2', 'http/1.1'] : ['http/1.1'])
  if (!mayChoose) return probeHttp1(asked, socket)
  try {
    await once(socket, 'secureConnect', { signal })
  } catch (error) {
    socket.destroy()
    throw error
  }
  const isHttp2 = 'alpnProtocol' in socket && socket.alpnProtocol === 'h2'
  return isHttp2 ? getOverHttp2(asked, socket) : probeHttp1(asked, socket)
}

function probeHttp1(
  { target, check, signal }: CheckRequest,
  socket: Socket,
): Promise<string | null> {
  const { promise, resolve, reject } = Promise.withResolvers<string | null>()
  const request = http.request({
    createConnection: () => socket,
    method: 'GET',
    path: check.path,
    headers: {
      Host: check.host ?? target.authority,
      'User-Agent': USER_AGENT,
      [RELAY_MARK.name]: RELAY_MARK.value,
      Connection: 'close',
    },
    maxHeaderSize: HEAD_BYTES_MAX,
    signal,
  })
  request.on('error', reject)
  request.on('response', (response) => {
    const outcome = checkStatus(response.statusCode ?? 0, check)
    let bytes = 0
    response.on('data', (chunk: Buffer) => {
      bytes += chunk.length
      if (bytes > CHECK_RESPONSE_BYTES_MAX) response.destroy()
    })
    response.on('error', reject)
    response.on('close', () => {
      socket.destroy()
      resolve(outcome)
    })
  })
  request.end()
  return promise
}

async function getOverHttp2(asked: CheckRequest, socket: Socket): Promise<string | null> {
  const request = { method: 'GET', path: asked.check.path, fields: [], body: null }
  const response = await probeHttp2(asked, socket, request)
  return typeof response === 'string' ? response : checkStatus(response.status, asked.check)
}

function checkStatus(status: number, { statuses }: ActiveCheck): string | null {
  const isWell = statuses?.includes(status) ?? (status >= 200 && status < 400)
  return isWell ? null : `status ${status}`
}

import type * as Https from 'node:https'
import type { TargetGuard } from '../../../shared/net/target-guard.ts'
import { HEAD_BYTES_MAX } from '../../../shared/limits.ts'
import { http } from '../../base/node-http.ts'

/** Size of a response or file that lists targets. @limit Upstreams */
export const DISCOVERY_BYTES_MAX = 4 * 1024 * 1024

/**
 * Fetches the body of a URL. Rejects unless the status is 200 and the body is complete and within DISCOVERY_BYTES_MAX.
 */
export function getText(url: string, guard: TargetGuard, signal: AbortSignal): Promise<string> {
  const { hostname, port, protocol } = new URL(url)
  const isTls = protocol === 'https:'
  const { promise, resolve, reject } = Promise.withResolvers<string>()
  const https: typeof Https = process.getBuiltinModule('node:https')
  const { get } = isTls ? https : http
  const headers = { Accept: 'application/json', 'User-Agent': 'raftway-discovery' }
  const options = {
    agent: false,
    headers,
    maxHeaderSize: HEAD_BYTES_MAX,
    signal,
    ...guard.dialOptions(hostname, Number(port) || (isTls ? 443 : 80)),
  }
  const request = get(url, options, (response) => {
    const chunks: Buffer[] = []
    let bytes = 0
    response.on('error', reject)
    response.on('data', (chunk: Buffer) => {
      bytes += chunk.length
      if (bytes > DISCOVERY_BYTES_MAX) response.destroy(new Error('the response is too large'))
      else chunks.push(chunk)
    })
    response.on('end', () => {
      if (response.statusCode === 200) resolve(Buffer.concat(chunks).toString())
      else reject(new Error(`status ${response.statusCode ?? 0}`))
    })
  })
  request.on('error', reject)
  return promise
}

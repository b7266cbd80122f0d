import { createHmac, hash, randomUUID } from 'node:crypto'
import type { TestCredentials } from 'raftway/testing'
import type { HmacOptions } from './options.ts'
import { readRfc9421 } from './rfc9421.ts'

/** Signs the request as RFC 9421 describes, with all the components that the options require. */
export const testCredentials: TestCredentials<HmacOptions> = {
  trust: (options) => ({ ...options, forms: ['rfc9421', ...(options.forms ?? ['draft-cavage'])] }),
  authenticate(request, { algorithms: [algorithm = 'hmac-sha256'] = [], components = [] }) {
    const { caller, headers, origin } = request
    if (caller.consumer === null || caller.claims !== null) return false
    const keyId = `test-${caller.consumer.name}`
    const secret = caller.consumer.secret
    request.addCredentials({ hmac: [{ keyId, secret }] })
    headers['content-digest'] ??= `sha-256=:${hash('sha256', request.body, 'base64')}:`
    if (components.includes('date')) headers['date'] ??= new Date(request.nowMs).toUTCString()
    const present = components.filter((name) => name in headers)
    const covered = [...new Set(['@method', '@target-uri', 'content-digest', ...present])]
    const created = Math.floor(request.nowMs / 1_000)
    const parameters = `created=${created};keyid="${keyId}";alg="${algorithm}";nonce="${randomUUID()}"`
    headers['signature-input'] =
      `test=(${covered.map((name) => `"${name}"`).join(' ')});${parameters}`
    // The verifier's own code builds the text to sign.
    headers['signature'] = 'test=:AA==:'
    const [scheme, authority = ''] = origin.split('://')
    const header = (name: string): string | undefined => headers[name]
    const read = readRfc9421({ ...request, authority, isTls: scheme === 'https', header })
    const base = typeof read === 'string' ? '' : (read[0]?.base ?? '')
    const signature = createHmac(algorithm.replace('hmac-', ''), secret).update(base, 'latin1')
    headers['signature'] = `test=:${signature.digest('base64')}:`
    return true
  },
}

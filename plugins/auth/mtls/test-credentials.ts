import { hash } from 'node:crypto'
import type { TestCredentials } from 'raftway/testing'
import { Networks } from 'raftway/http'
import type { MtlsOptions } from './options.ts'

const HEADER = 'x-test-certificate'

/** A test has no TLS handshake, so it reports a certificate of the Consumer as a proxy does. `subjects` uses no Consumers. */
export const testCredentials: TestCredentials<MtlsOptions> = {
  trust: (options) =>
    options.subjects === undefined
      ? { proxies: { networks: ['0.0.0.0/0', '::/0'], header: HEADER, form: 'xfcc' } }
      : options,
  authenticate(request, { subjects, proxies }) {
    const { caller, headers, addCredentials } = request
    const { consumer, claims } = caller
    if (consumer === null || claims !== null || subjects !== undefined) return false
    const isFromProxy =
      proxies !== undefined && new Networks(proxies.networks).hasText(request.clientAddress)
    if (!isFromProxy && !request.origin.startsWith('https:')) return false
    const fingerprint = hash('sha256', consumer.secret)
    addCredentials({ certificates: [{ fingerprint }] })
    headers[HEADER] = `Hash=${fingerprint}`
    return true
  },
}

import { hash } from 'node:crypto'
import type { TestCredentials } from 'raftway/callers'
import type { MtlsOptions } from './options.ts'

const HEADER = 'x-test-certificate'

/** A test has no TLS handshake, so it reports a certificate of the Consumer as a proxy does. `subjects` uses no Consumers. */
export const testCredentials: TestCredentials<MtlsOptions> = {
  trust: (options) =>
    options.subjects === undefined
      ? { proxies: { networks: ['0.0.0.0/0', '::/0'], header: HEADER, form: 'xfcc' } }
      : options,
  authenticate({ caller: { consumer, claims }, headers, addCredentials }, { subjects }) {
    if (consumer === null || claims !== null || subjects !== undefined) return false
    const fingerprint = hash('sha256', consumer.secret)
    addCredentials({ certificates: [{ fingerprint }] })
    headers[HEADER] = `Hash=${fingerprint}`
    return true
  },
}

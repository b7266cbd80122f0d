import { describeError } from '../base/errors.ts'

/** OpenSSL's errors for a response in plain HTTP. */
const PLAIN_RESPONSE = /:(?:wrong version number|packet length too long):/

/**
 * Explains a failed request to a node if the scheme of `url` is the likely cause: a port with TLS closes plain connections without a
 * response. Returns null for other errors.
 */
export function tlsMismatch(error: Error, url: string): string | null {
  if (PLAIN_RESPONSE.test(describeError(error)))
    return 'it does not use TLS: specify its address with http://'
  const isClosed = 'code' in error && ['ECONNRESET', 'UND_ERR_SOCKET'].includes(String(error.code))
  return isClosed && url.startsWith('http:')
    ? 'if it uses TLS, specify its address with https://'
    : null
}

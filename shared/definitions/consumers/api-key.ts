import { createHmac } from 'node:crypto'

const SECRET = 'raftway api key 1'

/**
 * Returns the stored hash of an API key: its HMAC-SHA256 in hex. The HMAC key is a public constant. API keys of the control plane have
 * 256 random bits, so they cannot be guessed from their hashes, and gateways need no further secret.
 */
export function hashApiKey(key: string): string {
  return createHmac('sha256', SECRET).update(key).digest('hex')
}

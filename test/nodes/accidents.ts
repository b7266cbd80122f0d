// Definitions for the tests of risky writes.
import { createSelfSigned } from '#shared/net/self-signed.ts'
import type { Input } from './group-cluster.ts'

const DAY_MS = 86_400_000

/** An API at the path of its name. */
export function apiAt(name: string, more: object = {}): Input {
  const upstream = { targets: [{ url: 'http://127.0.0.1:1' }] }
  return { kind: 'Api', name, spec: { routes: [{ path: `/${name}` }], upstream, ...more } }
}

/** The APIs `PREFIX-0`, `PREFIX-1` and so on. */
export function manyApis(prefix: string, count: number, more: object = {}): Input[] {
  return Array.from({ length: count }, (_, at) => apiAt(`${prefix}-${at}`, more))
}

/** An API that responds with `body`. It needs the test plugins. */
export function replying(name: string, body: string, more: object = {}): Input {
  return apiAt(name, { plugins: { 'test-reply': { status: 200, body } }, ...more })
}

/** A Certificate for shop.test. */
export async function certificate(
  state: 'valid' | 'expired' | 'future',
  name = 'shop',
): Promise<Input> {
  const fromMs = Date.now() + { valid: 0, expired: -3, future: 3 }[state] * DAY_MS
  const { cert, key } = await createSelfSigned(['shop.test'], fromMs, {
    name: state,
    lifetimeMs: DAY_MS,
  })
  return { kind: 'Certificate', name, spec: { certificate: cert, key } }
}

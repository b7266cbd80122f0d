import { argon2Sync, randomBytes } from 'node:crypto'
import { argon2Call } from '#shared/definitions/consumers/argon2-hash.ts'
import type { ApiSpec } from '#shared/definitions/api.ts'
import { hashApiKey } from '#shared/definitions/consumers/api-key.ts'
import type { ConsumerSpec } from '#shared/definitions/consumers/consumer.ts'
import type { PlanSpec } from '#shared/definitions/consumers/plan.ts'
import type { UpstreamSpec } from '#shared/definitions/upstreams/upstream.ts'
import type { Definition } from './types.ts'

type KeySpec = NonNullable<NonNullable<ConsumerSpec['credentials']>['keys']>[number]

/** Returns an API that sends everything below a path to an upstream. `more` has further fields of its spec. */
export function api(
  name: string,
  path: string,
  upstream: UpstreamSpec | string,
  more: Partial<ApiSpec> = {},
): Definition {
  return { kind: 'Api', name, spec: { routes: [{ path }], upstream, ...more } }
}

/** Returns an upstream of targets with equal weights. */
export function targets(...urls: readonly string[]): UpstreamSpec {
  return { targets: urls.map((url) => ({ url })) }
}

/**
 * Returns a Consumer.
 *
 * @example
 * consumer('ada', { ...withKey('secret'), plans: ['gold'] })
 */
export function consumer(name: string, spec: ConsumerSpec = {}): Definition {
  return { kind: 'Consumer', name, spec }
}

/** Returns a Plan. */
export function plan(name: string, spec: PlanSpec): Definition {
  return { kind: 'Plan', name, spec }
}

/** Returns a Secret with a value in clear text. */
export function secret(name: string, value: string): Definition {
  return { kind: 'Secret', name, spec: { value } }
}

/** Returns the spec of a Consumer with one API key, named `main`. */
export function withKey(key: string, more: Partial<KeySpec> = {}): ConsumerSpec {
  return { credentials: { keys: [{ name: 'main', hash: hashApiKey(key), ...more }] } }
}

/** Returns the spec of a Consumer with a user name and a password. */
export function withPassword(username: string, password: string): ConsumerSpec {
  const { parameters, write } = argon2Call(password, randomBytes(16))
  return { credentials: { basic: [{ username, hash: write(argon2Sync('argon2id', parameters)) }] } }
}

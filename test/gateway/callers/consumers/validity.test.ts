// Goal: a credential is valid exactly as long as it and its Consumer are. Method: looks up each type of credential,
// then changes the definitions.
import { expect, test } from 'vitest'
import type { Consumers } from '#gateway/callers/consumers/consumers.ts'
import type { Identity } from '#gateway/callers/consumers/identity.ts'
import { hashApiKey } from '#shared/definitions/consumers/api-key.ts'
import type { ConsumerSpec } from '#shared/definitions/consumers/consumer.ts'
import { withRevision } from '#shared/definitions/parse.ts'
import { consumer } from '../../support/plugin-bench.ts'
import { OneConsumerStore } from '../../support/one-consumer-store.ts'

type Credentials = NonNullable<ConsumerSpec['credentials']>

const SOON = '2030-01-01T00:00:00.000Z'
const LATER = '2040-01-01T00:00:00.000Z'
const hash = hashApiKey('a')

function adopt(consumerStore: OneConsumerStore, name: string, spec: ConsumerSpec): void {
  const numbers = { revision: 1, createdRevision: 1 }
  consumerStore.adopt([JSON.stringify(withRevision(consumer(name, spec), numbers))], [])
}

const KINDS: readonly {
  readonly kind: string
  readonly credentials: Credentials
  /** The same name with another secret. */
  readonly replaced: Credentials
  readonly find: (consumers: Consumers) => Identity | undefined
}[] = [
  {
    kind: 'API key',
    credentials: { keys: [{ name: 'main', hash }] },
    replaced: { keys: [{ name: 'main', hash: hashApiKey('b') }] },
    find: (consumers) => consumers.byKey(hash)?.identity,
  },
  {
    kind: 'password',
    credentials: { basic: [{ username: 'eve', hash: 'one' }] },
    replaced: { basic: [{ username: 'eve', hash: 'two' }] },
    find: (consumers) => consumers.byUsername('eve')?.identity,
  },
  {
    kind: 'secret of signatures',
    credentials: { hmac: [{ keyId: 'eve', secret: 'one' }] },
    replaced: { hmac: [{ keyId: 'eve', secret: 'two' }] },
    find: (consumers) => consumers.byHmacKey('eve')?.identity,
  },
  {
    kind: 'certificate',
    credentials: { certificates: [{ fingerprint: 'a'.repeat(64) }] },
    replaced: { certificates: [{ fingerprint: 'b'.repeat(64) }] },
    find: (consumers) => consumers.byFingerprint('a'.repeat(64)) ?? undefined,
  },
]

test.each(KINDS)('$kind', ({ credentials, replaced, find }) => {
  const consumerStore = new OneConsumerStore()
  const { consumers } = consumerStore
  adopt(consumerStore, 'eve', { credentials })
  const identity = find(consumers)
  const validity = (): number | undefined => identity?.validity(identity)
  expect(validity()).toBe(Infinity)
  // Other changes of the Consumer do not matter.
  adopt(consumerStore, 'eve', { credentials, roles: ['reader'], expiresAt: SOON })
  expect(validity()).toBe(Date.parse(SOON))
  adopt(consumerStore, 'eve', { credentials, enabled: false })
  expect(validity()).toBe(0)
  adopt(consumerStore, 'eve', { credentials })
  expect(validity()).toBe(Infinity)
  adopt(consumerStore, 'eve', { credentials: replaced })
  expect(validity()).toBe(0)
  // The credential belongs to another Consumer now.
  adopt(consumerStore, 'bob', { credentials })
  expect(validity()).toBe(0)
  consumerStore.adopt([], [{ kind: 'Consumer', name: 'bob' }])
  consumerStore.adopt([], [{ kind: 'Consumer', name: 'eve' }])
  expect(validity()).toBe(0)
})

test('a key may expire before its Consumer, or be disabled alone', () => {
  const consumerStore = new OneConsumerStore()
  const keyWith = (more: object) => ({ credentials: { keys: [{ name: 'main', hash, ...more }] } })
  adopt(consumerStore, 'eve', keyWith({}))
  const identity = consumerStore.consumers.byKey(hash)?.identity
  adopt(consumerStore, 'eve', { ...keyWith({ expiresAt: SOON }), expiresAt: LATER })
  expect(identity?.validity(identity)).toBe(Date.parse(SOON))
  adopt(consumerStore, 'eve', keyWith({ enabled: false }))
  expect(identity?.validity(identity)).toBe(0)
})

test('the stamp of a Consumer changes with that Consumer only', () => {
  const consumerStore = new OneConsumerStore()
  const { consumers } = consumerStore
  adopt(consumerStore, 'eve', {})
  const first = consumers.stampOf('eve')
  adopt(consumerStore, 'bob', {})
  expect(consumers.stampOf('eve')).toBe(first)
  adopt(consumerStore, 'eve', { enabled: false })
  expect(consumers.stampOf('eve')).not.toBe(first)
  consumerStore.adopt([], [{ kind: 'Consumer', name: 'eve' }])
  expect(consumers.stampOf('eve')).toBe(0)
})

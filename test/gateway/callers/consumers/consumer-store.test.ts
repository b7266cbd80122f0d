// @module-tag slow
/**
 * Goal: each worker finds exactly the Consumers of its step, and old ones are freed. Method: random changes to a
 * consumer store and to plain maps, one per step. Workers follow at their own pace, and each is compared with the map
 * of its step.
 */
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { Consumers } from '#gateway/callers/consumers/consumers.ts'
import { ConsumerStore } from '#gateway/callers/consumers/consumer-store.ts'
import type { ConsumerSlots } from '#gateway/callers/consumers/consumer-index.ts'
import { OneConsumerStore } from '../../support/one-consumer-store.ts'
import { consumerText, hashOf } from './consumer-texts.ts'

const NAMES = ['a', 'b', 'c', 'd', 'e', 'f', 'g', 'h']

/** The config of one step: name → key. */
type Step = { readonly keys: ReadonlyMap<string, string>; readonly slots: ConsumerSlots }

class Model {
  readonly consumerStore = new ConsumerStore()
  readonly steps: Step[] = [{ keys: new Map(), slots: this.consumerStore.slots }]
  readonly workers = [0, 1, 2].map(() => ({
    at: 0,
    consumers: new Consumers(this.consumerStore.memory),
  }))

  /** Adds a step in which some Consumers have another key or are gone. */
  change(changes: readonly (readonly [name: string, key: string | null])[]): void {
    const step = this.steps.length
    const keys = new Map(this.steps.at(-1)?.keys)
    for (const [name, key] of new Map(changes)) {
      const standing = this.consumerStore.standing(name)
      if (standing !== 0) {
        this.consumerStore.dismiss(standing)
        this.consumerStore.retire(standing, step)
      }
      keys.delete(name)
      if (key === null) continue
      this.consumerStore.publish(
        this.consumerStore.put(consumerText(name, { keys: [key] }, step)),
        step,
      )
      keys.set(name, key)
    }
    this.steps.push({ keys, slots: this.consumerStore.slots })
  }

  /** Moves a worker forward by some steps, if there are any. */
  follow(which: number, by: number): void {
    const worker = this.workers[which]
    if (worker === undefined) return
    worker.at = Math.min(this.steps.length - 1, worker.at + by)
    worker.consumers.adopt(worker.at, this.steps[worker.at]?.slots ?? this.consumerStore.slots)
    this.consumerStore.release(Math.min(...this.workers.map(({ at }) => at)))
  }

  /** Returns the differences between what the workers find and their step. */
  differences(): readonly string[] {
    const newest = this.steps.at(-1)?.keys.size
    const different =
      newest === this.consumerStore.size ? [] : [`${this.consumerStore.size} stand, not ${newest}`]
    const all = new Set(this.steps.flatMap((step) => [...step.keys.values()]))
    for (const { at, consumers } of this.workers) {
      const keys = this.steps[at]?.keys
      const owners = new Map(Array.from(keys ?? [], ([name, key]) => [key, name]))
      for (const name of NAMES) {
        const found = consumers.byName(name)?.name
        if (found !== (keys?.has(name) === true ? name : undefined)) {
          different.push(`step ${at}: ${found} in place of ${name}`)
        }
      }
      for (const key of all) {
        const found = consumers.byKey(hashOf(key))?.identity.consumer?.name
        if (found !== owners.get(key)) different.push(`step ${at}: ${key} is the key of ${found}`)
      }
    }
    return different
  }
}

test('workers find the Consumers of their own step, like plain maps', () => {
  let made = 0
  const change = fc.array(fc.tuple(fc.constantFrom(...NAMES), fc.boolean()), { maxLength: 6 })
  const follow = fc.record({ which: fc.nat(2), by: fc.integer({ min: 1, max: 4 }) })
  fc.assert(
    fc.property(fc.array(fc.oneof(change, follow), { maxLength: 60 }), (happenings) => {
      const model = new Model()
      for (const happening of happenings) {
        if ('by' in happening) model.follow(happening.which, happening.by)
        else model.change(happening.map(([name, isPut]) => [name, isPut ? `k${made++}` : null]))
        expect(model.differences()).toEqual([])
      }
    }),
    { numRuns: 60 },
  )
})

test('a key that changes 100,000 times needs the memory of a few', () => {
  const one = new OneConsumerStore()
  for (let i = 0; i < 100; i++) one.adopt([consumerText(`c${i}`, { keys: [`c${i}`] })], [])
  const { records } = one.consumerStore.memory
  const before = records.byteLength
  for (let i = 0; i < 100_000; i++) one.adopt([consumerText('c7', { keys: [`k${i}`] }, i)], [])
  expect(records.byteLength).toBe(before)
  // Two words per slot, and twice as many slots as names and keys.
  expect(one.consumerStore.slots.length).toBeLessThan(2 * 2 * 210)
  expect(one.consumers.byKey(hashOf('k99999'))?.identity.consumer?.name).toBe('c7')
  expect(one.consumers.byKey(hashOf('k99998'))).toBeNull()
})

test('a complete config reports only the differences, and an abandoned one leaves nothing', () => {
  const consumerStore = new ConsumerStore()
  const offer = (...texts: readonly string[]): void => {
    for (const text of texts) {
      const bytes = Buffer.from(`-${text}-`)
      expect(consumerStore.offer(bytes, 1, bytes.length - 1)).toBe(true)
    }
  }
  const [a, b, c] = ['a', 'b', 'c'].map((name) => consumerText(name, { keys: [name] }))
  const other = consumerText('b', { keys: ['other'] })
  offer(a ?? '', b ?? '')
  expect(consumerStore.settle().added).toHaveLength(2)
  offer(a ?? '', other, c ?? '')
  consumerStore.abandon()
  expect(consumerStore.size).toBe(2)
  expect(consumerStore.text(consumerStore.standing('b'))).toBe(b)
  expect(consumerStore.standing('c')).toBe(0)
  const [was, gone] = [consumerStore.standing('b'), consumerStore.standing('a')]
  offer(other, c ?? '')
  const { added, removed } = consumerStore.settle()
  expect(new Set(added.map((id) => consumerStore.text(id)))).toEqual(new Set([other, c]))
  expect(new Set(removed)).toEqual(new Set([was, gone]))
  expect(consumerStore.size).toBe(2)
})

test('held records do not change until they are released', () => {
  const one = new OneConsumerStore()
  const text = consumerText('a', { keys: ['first'] })
  one.adopt([text], [])
  const id = one.consumerStore.standing('a')
  const letGo = one.consumerStore.hold()
  for (let i = 0; i < 10; i++) one.adopt([consumerText('a', { keys: [`k${i}`] }, i)], [])
  expect(one.consumerStore.text(id)).toBe(text)
  letGo()
  for (let i = 0; i < 20; i++) one.adopt([consumerText(`b${i}`)], [])
  expect(one.consumerStore.text(id)).not.toBe(text)
})

test('each type of credential finds its Consumer, even with characters that JSON escapes', () => {
  const one = new OneConsumerStore()
  const name = 'ü "quoted" \\ name'
  one.adopt([consumerText('a', { usernames: [name], subjects: ['ada', name] })], [])
  one.adopt([consumerText('b', { usernames: ['b'], subjects: ['b'] })], [])
  const { consumers } = one
  expect(consumers.byUsername(name)?.identity.consumer?.name).toBe('a')
  expect(consumers.byUsername('ada')).toBeNull()
  expect(consumers.bySubject('https://issuer.test', name)?.name).toBe('a')
  expect(consumers.bySubject('https://issuer.test', 'b')?.name).toBe('b')
  expect(consumers.bySubject('https://other.test', 'b')).toBeNull()
})

test('metadata named like a credential is not a credential', () => {
  const one = new OneConsumerStore()
  const spec = { metadata: { hash: hashOf('x'), username: 'x', subject: 'x' } }
  const text = { kind: 'Consumer', name: 'a', spec, revision: 1, createdRevision: 1 }
  one.adopt([JSON.stringify(text)], [])
  expect(one.consumers.byKey(hashOf('x'))).toBeNull()
  expect(one.consumers.byUsername('x')).toBeNull()
  expect(one.consumers.bySubject('', 'x')).toBeNull()
  expect(one.consumers.byName('a')?.name).toBe('a')
})

test('a redacted hash matches no key, and does not block other Consumers', () => {
  const one = new OneConsumerStore()
  const mark = { redacted: hashOf('k').slice(0, 32) }
  const keys = [
    { name: 'shown', hash: mark },
    { name: 'good', hash: hashOf('good') },
  ]
  const spec = { credentials: { basic: [{ username: 'a', hash: mark }], keys } }
  const text = { kind: 'Consumer', name: 'a', spec, revision: 1, createdRevision: 1 }
  one.adopt([JSON.stringify(text)], [])
  expect(one.consumers.byUsername('a')).toBeNull()
  for (const key of [hashOf('k'), mark.redacted]) expect(one.consumers.byKey(key)).toBeNull()
  expect(one.consumers.byKey(hashOf('good'))?.identity.consumer?.name).toBe('a')
})

test('a Consumer in frequent use stays the same object until it changes', () => {
  const one = new OneConsumerStore()
  one.adopt([consumerText('a', { usernames: ['a'] })], [])
  one.consumers.byUsername('a')
  const known = one.consumers.byUsername('a')
  one.adopt([consumerText('b', { usernames: ['b'] })], [])
  expect(one.consumers.byUsername('a')).toBe(known)
  one.adopt([consumerText('a', { usernames: ['a'] }, 2)], [])
  expect(one.consumers.byUsername('a')).not.toBe(known)
})

test('an API key in frequent use returns the same object until any Consumer changes', () => {
  const one = new OneConsumerStore()
  one.adopt([consumerText('a', { keys: ['a'] })], [])
  const known = [1, 2, 3].map(() => one.consumers.byApiKey('a'))
  expect(known[2]).toBe(known[1])
  expect(known[1]).not.toBe(known[0])
  one.adopt([consumerText('a', { keys: ['b'] }, 2)], [])
  expect(one.consumers.byApiKey('a')).toBeNull()
  expect(one.consumers.byApiKey('b')?.identity.consumer?.name).toBe('a')
})

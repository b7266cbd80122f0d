/**
 * Goal: workers see the configured version of each Consumer or its last good one, despite refusals, restarts and
 * changes.
 */
import { expect, test } from 'vitest'
import { ConfigReplica } from '#gateway/config/config-replica.ts'
import { toLastGoodChange } from '#gateway/config/last-good/last-good-format.ts'
import { Quarantine } from '#gateway/config/quarantine.ts'
import type { CheckText } from '#gateway/config/consumer-quarantine.ts'
import { Consumers } from '#gateway/callers/consumers/consumers.ts'
import { readSealKeys, type SealKeys } from '#shared/definitions/secrets/seal.ts'
import { ConfigHash } from '#shared/definitions/config-hash.ts'
import { consumerText, hashOf } from '../callers/consumers/consumer-texts.ts'

/** A gateway's config, and one worker that follows immediately. */
class Served {
  readonly replica = new ConfigReplica()
  readonly config: Quarantine
  readonly consumers: Consumers
  #step = 0

  constructor(sealKeys: SealKeys = []) {
    this.config = new Quarantine(this.replica, sealKeys)
    this.consumers = new Consumers(this.replica.consumerStore.memory)
  }

  /** Switches to a config of these texts. Some of them are refused. */
  move(texts: readonly string[], ...refused: readonly string[]): void {
    const hash = new ConfigHash()
    for (const text of texts) hash.add(text)
    this.#step += 1
    const whole = { revision: this.#step, hash: hash.toHex(), texts }
    const stepped = this.replica.snapshot(whole)
    if (!stepped.ok) throw new Error(stepped.reason)
    const reasons = new Map(refused.map((name) => [`Consumer/${name}`, 'too new']))
    this.follow(this.config.step(this.#step, stepped.delta, reasons).consumers)
  }

  /** Loads what another config would save, as from a file. */
  restore(saved: Served, check: CheckText | null = null): void {
    const config = saved.config.saved()
    const { consumerStore } = this.replica
    if (config === null) throw new Error('nothing to save')
    for (const id of config.consumerStore?.allStanding() ?? []) {
      const bytes = Buffer.from(config.consumerStore?.text(id) ?? '')
      consumerStore.offer(bytes, 0, bytes.length)
    }
    consumerStore.settle()
    const loaded = {
      ...config,
      isTrusted: true,
      savedAtMs: 0,
      bytes: null,
      readTexts: () => config.texts,
    }
    this.#step += 1
    this.config.restoreConsumers(loaded, check, this.#step)
    this.config.restore(loaded, check)
    this.follow(this.config.whole()[0]?.consumers ?? null)
  }

  follow(slots: ReturnType<Quarantine['step']>['consumers']): void {
    if (slots !== null) this.consumers.adopt(this.#step, slots)
    this.replica.consumerStore.release(this.#step)
  }

  /** Which of these keys are valid. */
  good(...keys: readonly string[]): readonly string[] {
    return keys.filter((key) => this.consumers.byKey(hashOf(key)) !== null)
  }
}

const a = (key: string): string => consumerText('a', { keys: [key] })
/** A later version with the key 1. */
const SAME_KEY = consumerText('a', { keys: ['1'] }, 7)
const B = consumerText('b', { keys: ['b'] })

test('after a change only the new key of a Consumer is valid', () => {
  const served = new Served()
  served.move([a('1'), B])
  expect(served.good('1', 'b')).toEqual(['1', 'b'])
  served.move([a('2'), B])
  expect(served.good('1', '2', 'b')).toEqual(['2', 'b'])
  served.move([B])
  expect(served.good('1', '2', 'b')).toEqual(['b'])
})

test('a refused version is not used: the last good one stays while it has the same credentials', () => {
  const served = new Served()
  served.move([a('1'), B])
  served.move([SAME_KEY, B], 'a')
  expect(served.good('1', '2')).toEqual(['1'])
  expect(served.config.quarantined).toEqual([{ kind: 'Consumer', name: 'a', reason: 'too new' }])
  served.move([a('3'), B], 'a')
  expect(served.good('1', '2', '3')).toEqual([])
  served.move([a('4'), B])
  expect(served.good('1', '2', '3', '4')).toEqual(['4'])
  expect(served.config.quarantined).toEqual([])
})

test('a refused Consumer that is deleted is gone, with its last good version', () => {
  const served = new Served()
  served.move([a('1'), B])
  served.move([SAME_KEY, B], 'a')
  served.move([B])
  expect(served.good('1', '2', 'b')).toEqual(['b'])
  expect(served.config.saved()?.inForce.size).toBe(0)
  expect(served.config.quarantined).toEqual([])
})

test('a Consumer that was never valid has no older version', () => {
  const served = new Served()
  served.move([a('1'), B], 'a')
  expect(served.good('1', 'b')).toEqual(['b'])
  served.move([a('2'), B])
  expect(served.good('1', '2')).toEqual(['2'])
})

test('after a restart the same Consumers are served', () => {
  const before = new Served()
  before.move([a('1'), B])
  before.move([SAME_KEY, B], 'a')
  const served = new Served()
  served.restore(before)
  expect(served.good('1', '2', 'b')).toEqual(['1', 'b'])
  expect(served.replica.consumerStore.size).toBe(2)
  served.move([a('3'), B])
  expect(served.good('1', '2', '3', 'b')).toEqual(['3', 'b'])
})

test('definitions from another version are validated before use', () => {
  const before = new Served()
  before.move([a('1'), B])
  const served = new Served()
  served.restore(before, (text) => (text === B ? null : 'too old'))
  expect(served.good('1', 'b')).toEqual(['b'])
  expect(served.config.quarantined).toEqual([{ kind: 'Consumer', name: 'a', reason: 'too old' }])
})

test('a saved step names each Consumer once', () => {
  const served = new Served()
  served.move([a('1'), B])
  const { replica } = served
  const hash = ConfigHash.fromHex(replica.hash)
  hash.remove(a('1'))
  hash.remove(B)
  hash.add(a('2'))
  const stepped = replica.change({
    revision: 9,
    hash: hash.toHex(),
    changes: [
      { op: 'put', definition: JSON.parse(a('2')) },
      { op: 'delete', kind: 'Consumer', name: 'b' },
    ],
  })
  if (stepped?.ok !== true) throw new Error('refused')
  expect(toLastGoodChange(stepped.delta, served.replica.consumerStore)).toEqual({
    revision: 9,
    hash: hash.toHex(),
    puts: [a('2')],
    deletes: [{ kind: 'Consumer', name: 'b' }],
  })
})

test('a Consumer with a secret that cannot be decrypted is reported while it is in use', () => {
  const read = readSealKeys('0'.repeat(64))
  const keys = read.ok ? read.keys : []
  const served = new Served(keys)
  const good = { sealed: `${keys[0]?.id}.AAAA` }
  const other = { sealed: `${'f'.repeat(16)}.AAAA` }
  const signer = (name: string, ...secrets: unknown[]): string => consumerText(name, { secrets })
  const closed = (name: string, why: string): object => ({
    kind: 'Consumer',
    name,
    reason: expect.stringContaining(why) as string,
  })
  served.move([
    signer('a', good, 'plain'),
    signer('b', good, other),
    signer('c', { redacted: 'f' }),
    B,
  ])
  expect(served.config.quarantined).toEqual([
    closed('b', 'ffffffffffffffff, which --seal-key does not have'),
    closed('c', 'redacted'),
  ])
  const restarted = new Served(keys)
  restarted.restore(served)
  expect(restarted.config.quarantined).toHaveLength(2)
  served.move([signer('a', other), signer('b', good), B])
  expect(served.config.quarantined).toEqual([closed('a', 'does not have')])
  served.move([B])
  expect(served.config.quarantined).toEqual([])
  // From an export by a caller who may not see hashes.
  const shown = (text: string): string =>
    text.replaceAll(/"hash":"[^"]+"/g, `"hash":{"redacted":"${'0'.repeat(32)}"}`)
  served.move([shown(consumerText('d', { keys: ['k'] }))])
  expect(served.config.quarantined).toEqual([closed('d', 'the hash of key key-0 is redacted:')])
  served.move([shown(consumerText('e', { usernames: ['e'] }))])
  expect(served.config.quarantined).toEqual([closed('e', 'the hash of password e is redacted:')])
})

import { keyHashesIn } from '#shared/callers/consumer-text.ts'
import { extractAudienceKey } from '#shared/routing/groups/audience.ts'
import { NameTable } from './name-table.ts'
import type { StoredChange, RestoredConsumers } from '../ports.ts'
import { listCredentials, DIGEST_CHARS } from './credentials.ts'
import { PackedDefinitions, type PackedView } from './packed-definitions.ts'

/** A prepared change of a Consumer. Only the tables still have to be updated. */
export type PreparedConsumer = {
  readonly name: string
  /** The new packed definition; null deletes the Consumer. */
  readonly packed: Buffer | null
  /** See `extractAudienceKey`. */
  readonly audience: string
  /** Digests of the old and of the new credentials. */
  readonly lost: readonly string[]
  readonly won: readonly string[]
}

/** The Consumers with one key of `extractAudienceKey`. `slot` is above 0, and unique among the audiences that have Consumers. */
type Members = { readonly key: string; readonly slot: number; count: number }

/** All Consumers of a state, and the owners of their credentials. */
export class Consumers implements RestoredConsumers {
  readonly definitions = new PackedDefinitions()
  /** Digest of a credential → id of its Consumer. */
  readonly #credentials = new NameTable((id, digest) => this.#listDigests(id).includes(digest))

  readonly #audiences = new Map<string, Members>()
  readonly #bySlot: (Members | undefined)[] = [undefined]
  readonly #freeSlots: number[] = []
  /** Id of a Consumer → slot of its audience. */
  #slots = new Uint32Array(64)

  /** The most recently read Consumer, because one with many keys is looked up once per key. Null after a change. */
  #latest: { readonly id: number; readonly digests: readonly string[] } | null = null

  get count(): number {
    return this.definitions.count
  }

  /** The number of Consumers for each key of `extractAudienceKey`. */
  get audiences(): ReadonlyMap<string, { readonly count: number }> {
    return this.#audiences
  }

  /** The Consumers with one of these keys of `extractAudienceKey`. Takes a few milliseconds per million, and reads none of them. */
  viewOf(audiences: readonly string[]): PackedView {
    const slots = new Set(audiences.flatMap((key) => this.#audiences.get(key)?.slot ?? []))
    if (slots.size === this.#audiences.size) return this.definitions.view()
    const isSelected = Uint8Array.from(this.#bySlot, (_, slot) => Number(slots.has(slot)))
    return this.definitions.view((id) => isSelected[this.#slots[id] ?? 0] === 1)
  }

  /** Name of the Consumer with this credential digest (see `listCredentials`), or null. */
  ownerOf(digest: string): string | null {
    const id = this.#credentials.find(digest)
    return id === 0 ? null : this.definitions.nameOf(id)
  }

  /** Adds a Consumer from its canonical text. A Consumer with only keys is not parsed; a million of them take a few seconds. */
  restore(name: string, text: Buffer): void {
    this.#latest = null
    const id = this.definitions.put(name, text)
    for (const digest of this.#listDigests(id)) this.#setOwner(digest, id)
    this.#leaveAudience(id)
    this.#joinAudience(id, extractAudienceKey(text))
  }

  #joinAudience(id: number, key: string): void {
    let members = this.#audiences.get(key)
    if (members === undefined) {
      members = { key, slot: this.#freeSlots.pop() ?? this.#bySlot.length, count: 0 }
      this.#audiences.set(key, members)
      this.#bySlot[members.slot] = members
    }
    members.count++
    if (id >= this.#slots.length) {
      const slots = new Uint32Array(2 * id)
      slots.set(this.#slots)
      this.#slots = slots
    }
    this.#slots[id] = members.slot
  }

  #leaveAudience(id: number): void {
    const members = this.#bySlot[this.#slots[id] ?? 0]
    if (members === undefined) return
    this.#slots[id] = 0
    if (--members.count > 0) return
    this.#audiences.delete(members.key)
    this.#bySlot[members.slot] = undefined
    this.#freeSlots.push(members.slot)
  }

  #listDigests(id: number): readonly string[] {
    if (this.#latest?.id !== id) this.#latest = { id, digests: this.#readDigests(id) }
    return this.#latest.digests
  }

  #readDigests(id: number): readonly string[] {
    const packed = this.definitions.packedAt(id)
    const hashes = keyHashesIn(packed)
    // The digest of a key is the beginning of its hash.
    if (hashes !== null) return hashes.map((at) => packed.toString('latin1', at, at + DIGEST_CHARS))
    const definition = this.definitions.get(this.definitions.nameOf(id)) ?? null
    return listCredentials(definition).map(({ digest }) => digest)
  }

  /** Replaces an earlier owner. */
  #setOwner(digest: string, id: number): void {
    this.#credentials.delete(digest)
    this.#credentials.add(digest, id)
  }

  /** Does the work for a change that does not depend on earlier changes. */
  prepare({ name, before, after }: StoredChange): PreparedConsumer {
    return {
      name,
      packed: after === null ? null : Buffer.from(this.definitions.pack(Buffer.from(after.text))),
      audience: extractAudienceKey(after?.text ?? ''),
      lost: listCredentials(before?.value ?? null).map(({ digest }) => digest),
      won: listCredentials(after?.value ?? null).map(({ digest }) => digest),
    }
  }

  /** Applies a prepared change. */
  apply({ name, packed, audience, lost, won }: PreparedConsumer): void {
    // An id belongs to its Consumer only while the Consumer exists. Credentials that another Consumer has taken since
    // are left alone.
    const idBefore = this.definitions.idOf(name)
    for (const digest of lost)
      if (idBefore !== 0 && this.#credentials.find(digest) === idBefore)
        this.#credentials.delete(digest)
    this.#latest = null
    this.#leaveAudience(idBefore)
    if (packed === null) {
      this.definitions.delete(name)
      return
    }
    const id = this.definitions.putPacked(name, packed)
    this.#joinAudience(id, audience)
    for (const digest of won) this.#setOwner(digest, id)
  }
}

/**
 * A persistent map from hashes to values. The whole routing table is built on it. Two values may have the same hash, so the caller
 * specifies which one it wants.
 *
 * Open addressing: hash and value are adjacent. A lookup in a map too large for the CPU cache waits for memory once, not once per
 * level as in a tree (test/bench/table.ts). A full shard is split in two, as in extendible hashing. A change copies only its own
 * shard.
 *
 *     shards [ ○ ○ ○ … ]     by the highest bits of the hash; several entries may refer to one shard
 *              └─ slots [ hash value | — | hash value | hash value | — … ]     by the lowest bits
 */
export type HashMap<V extends object> = Shards<V> | null

type Shards<V> = {
  /** The draft that may change this object and its list in place. */
  readonly edit: Edit
  /** Never 0, because an empty map is null. */
  count: number
  /** How many bits of a hash select the shard. */
  bits: number
  /** One entry for each value of these bits. */
  shards: Shard<V>[]
}

type Shard<V> = {
  readonly edit: Edit
  /** How many of the highest bits all hashes in this shard share. */
  readonly bits: number
  count: number
  /** Hashes and values alternate. At least half of the pairs are free. The length is a power of two. */
  slots: Slot<V>[]
}

type Slot<V> = number | V | undefined

/** Finds the wanted value among those with the same hash. Null if no two values share a hash. */
type IsMeant<V> = ((value: V) => boolean) | null

/**
 * Permission to mutate objects that were created with the same token. Each table change holds one token and drops it at the end. From
 * then on its objects are shared and immutable. Tokens have no content, only identity.
 */
export type Edit = { readonly token: null }

/** Creates a token that owns nothing yet. */
export function newEdit(): Edit {
  return { token: null }
}

/** A shard with this many values is split. Larger shards cost more to copy, smaller ones more to look up. */
const SHARD_VALUES_MAX = 256
/** Splitting further would be useless, because these values have the same hash. */
const SHARD_BITS_MAX = 20
const SLOTS_MIN = 4

/** Returns the wanted value under `hash`, or undefined. */
export function find<V extends object>(
  map: HashMap<V>,
  hash: number,
  isMeant: IsMeant<V>,
): V | undefined {
  if (map === null) return undefined
  // `shardOf`, inlined because it runs for every request. There is a shard for each value of the highest bits.
  const { slots } = map.shards[(hash >>> 1) >>> (31 - map.bits)] as Shard<V>
  return slots[findSlot(slots, hash, isMeant)] as V | undefined // Values have odd indexes.
}

/**
 * Replaces the wanted value with the result of `change`. `undefined` stands for no value, before and after. Returns the same map if
 * `change` returns its input.
 */
export function update<V extends object>(
  map: HashMap<V>,
  key: { readonly hash: number; readonly isMeant: IsMeant<V> },
  change: (value: V | undefined) => V | undefined,
  edit: Edit,
): HashMap<V> {
  const { hash } = key
  const before = find(map, hash, key.isMeant)
  const after = change(before)
  if (after === before) return map
  const mine = ownedMap(map, edit)
  const shard = ownedShard(mine, hash, edit)
  if (after === undefined) remove(shard, before)
  else if (before === undefined) add(shard, hash, after)
  else shard.slots[findSlot(shard.slots, hash, key.isMeant)] = after
  mine.count += (after === undefined ? 0 : 1) - (before === undefined ? 0 : 1)
  if (mine.count === 0) return null
  if (shard.count >= SHARD_VALUES_MAX && shard.bits < SHARD_BITS_MAX) cut(mine, hash, edit)
  return mine
}

/** Iterates over all values, in no particular order. */
export function* iterateValues<V extends object>(map: HashMap<V>): Generator<V> {
  for (const { slots } of new Set(map?.shards)) {
    for (let at = 1; at < slots.length; at += 2) {
      const value = slots[at] as V | undefined // Values have odd indexes.
      if (value !== undefined) yield value
    }
  }
}

/** Returns the number of values. */
export function countValues<V extends object>(map: HashMap<V>): number {
  return map === null ? 0 : map.count
}

function shardOf<V>(map: Shards<V>, hash: number): Shard<V> {
  return map.shards[highest(hash, map.bits)] as Shard<V> // There is one for each value of the bits.
}

/** Returns the highest bits of a hash as a number. It shifts twice, because JavaScript treats a shift by 32 as 0. */
function highest(hash: number, bits: number): number {
  return (hash >>> 1) >>> (31 - bits)
}

/** Returns the index of the wanted value, or the free index where it belongs. */
function findSlot<V>(slots: Slot<V>[], hash: number, isMeant: IsMeant<V>): number {
  const mask = slots.length - 1
  for (let at = (hash << 1) & mask; ; at = (at + 2) & mask) {
    const value = slots[at + 1] as V | undefined // Values have odd indexes.
    if (value === undefined) return at + 1
    if (slots[at] === hash && (isMeant === null || isMeant(value))) return at + 1
  }
}

function add<V>(shard: Shard<V>, hash: number, value: V): void {
  if (shard.count * 4 >= shard.slots.length) shard.slots = rehashed(shard.slots, undefined, 2)
  put(shard.slots, hash, value)
  shard.count++
}

function remove<V>(shard: Shard<V>, value: V | undefined): void {
  shard.slots = rehashed(shard.slots, value, 1)
  shard.count--
}

/** Copies all values except `without`, into `factor` times the space. */
function rehashed<V>(slots: Slot<V>[], without: V | undefined, factor: 1 | 2): Slot<V>[] {
  const after = freeSlots<V>(slots.length * factor)
  for (let at = 0; at < slots.length; at += 2) {
    const value = slots[at + 1] as V | undefined // Values have odd indexes, after their hashes.
    if (value !== undefined && value !== without) put(after, slots[at] as number, value)
  }
  return after
}

/** Inserts a value that is not in the table yet. */
function put<V>(slots: Slot<V>[], hash: number, value: V): void {
  const at = findSlot(slots, hash, () => false)
  slots[at - 1] = hash
  slots[at] = value
}

function freeSlots<V>(length: number): Slot<V>[] {
  return Array<Slot<V>>(length).fill(undefined)
}

/** Splits the shard of a hash in two. */
function cut<V>(map: Shards<V>, hash: number, edit: Edit): void {
  const full = shardOf(map, hash)
  const bits = full.bits + 1
  if (bits > map.bits) {
    map.shards = map.shards.flatMap((shard) => [shard, shard])
    map.bits = bits
  }
  const { length } = full.slots
  const halves = [emptyShard<V>(edit, bits, length), emptyShard<V>(edit, bits, length)] as const
  for (let at = 0; at < full.slots.length; at += 2) {
    const value = full.slots[at + 1] as V | undefined // Values have odd indexes, after their hashes.
    const own = full.slots[at] as number
    if (value !== undefined) add(halves[highest(own, bits) & 1 ? 1 : 0], own, value)
  }
  replaceShard(map, full, (place) => halves[(place >> (map.bits - bits)) & 1 ? 1 : 0])
}

/** Replaces a shard at every index that refers to it. */
function replaceShard<V>(
  map: Shards<V>,
  old: Shard<V>,
  shardFor: (place: number) => Shard<V>,
): void {
  for (let at = map.shards.indexOf(old); map.shards[at] === old; at++) map.shards[at] = shardFor(at)
}

function emptyShard<V>(edit: Edit, bits: number, length: number): Shard<V> {
  return { edit, bits, count: 0, slots: freeSlots(length) }
}

function ownedMap<V extends object>(map: HashMap<V>, edit: Edit): Shards<V> {
  if (map === null) return { edit, count: 0, bits: 0, shards: [emptyShard(edit, 0, SLOTS_MIN)] }
  if (map.edit === edit) return map
  return { edit, count: map.count, bits: map.bits, shards: map.shards.slice() }
}

function ownedShard<V>(map: Shards<V>, hash: number, edit: Edit): Shard<V> {
  const shard = shardOf(map, hash)
  if (shard.edit === edit) return shard
  const mine = { edit, bits: shard.bits, count: shard.count, slots: shard.slots.slice() }
  replaceShard(map, shard, () => mine)
  return mine
}

// Our engine and node:http2 read the same frames, of which the last message is damaged. Whatever we accept, node:http2 must accept in
// the same way, unless the RFC allows a difference.
import { setImmediate as nextTurn } from 'node:timers/promises'
import { FLAG, FRAME, PAYLOAD_BYTES_MAX, PREFACE, type Role } from '#gateway/http/http2/frames.ts'
import { encodedBytesMax, HpackEncoder } from '#gateway/http/http2/hpack/encoder.ts'
import type { Random } from '#shared/base/random.ts'
import { frame } from '#test/gateway/support/frames.ts'
import { OurEndpoint, type Endpoint } from './endpoint.ts'
import { pick, randomMessage, textOfMessage, type Message, type Tally } from './messages.ts'
import { NodeEndpoint } from './node-endpoint.ts'

const SOUND_IDS = [1, 3]
const DAMAGED_ID = 5
const ALTSVC = 0xa
/** All bodies together fit into the first window. */
const BODY_BYTES_MAX = 20_000
const GET: Message = {
  interims: [],
  head: [':method', 'GET', ':scheme', 'http', ':authority', 'a.test', ':path', '/'],
  body: Buffer.alloc(0),
  trailers: null,
}
const ODD_FIELDS = [
  [':status', '200'],
  [':path', '/'],
  [':other', 'a'],
  [':protocol', 'websocket'],
  ['Upper', 'a'],
  ['', 'a'],
  ['a b', 'a'],
  ['x-a', 'a\nb'],
  ['connection', 'close'],
  ['transfer-encoding', 'chunked'],
  ['te', 'gzip'],
  ['content-length', '1'],
  ['content-length', '-1'],
] as const

/** Runs one connection, on which both implementations have `role`. */
export async function compareDamaged(role: Role, random: Random, tally: Tally): Promise<void> {
  const ours = new OurEndpoint(role, random, () => {})
  const theirs = new NodeEndpoint(role, {}, () => {})
  const both = [ours, theirs]
  const encoder = new HpackEncoder()
  const next = () =>
    randomMessage(random, role === 'server' ? 'request' : 'response', BODY_BYTES_MAX)
  for (const id of role === 'client' ? [...SOUND_IDS, DAMAGED_ID] : [])
    for (const end of both) end.send(id, GET)
  await feed(both, Buffer.alloc(0))
  const sound = new Map(SOUND_IDS.map((id) => [id, next()]))
  const opening = [frame(FRAME.SETTINGS, 0, 0), frame(FRAME.SETTINGS, FLAG.ACK, 0)]
  const soundFrames = [...sound].flatMap(([id, message]) => framesOf(id, message, encoder, random))
  await feed(
    both,
    Buffer.concat([...(role === 'server' ? [PREFACE] : []), ...opening, ...soundFrames]),
  )
  for (let turn = 0; turn < 2; turn++) await feed(both, Buffer.alloc(0))
  for (const [id, message] of sound) {
    if (both.every((end) => textOf(end, id) === textOfMessage(message))) continue
    tally.differences.push(
      `as ${role}: a sound message differs: ${both.flatMap((end) => end.failures).join('; ')}`,
    )
  }

  const message = next()
  const isInFields = random.below(4) === 0
  if (isInFields)
    damageFields(pick(random, [message.head, message.trailers ?? message.head]), random)
  const frames = framesOf(DAMAGED_ID, message, encoder, random)
  if (!isInFields) damageFrames(frames, random)
  for (const bytes of [...frames, Buffer.alloc(0)]) await feed(both, bytes)
  tally.messages += SOUND_IDS.length + 1
  tally.damaged += 1
  for (const id of ours.received.keys()) {
    if (sound.has(id) || textOf(ours, id) === textOf(theirs, id)) continue
    const rule =
      ruleOfFields(ours.received.get(id)!) ??
      (theirs.received.has(id) ? null : ruleOfFrames(ours, frames))
    if (rule !== null) count(tally.allowed, rule)
    else {
      const seen = both.map(
        (end) => `${textOf(end, id)?.slice(0, 2_000)} ${end.failures.join('; ')}`,
      )
      const heads = frames.map((bytes) => bytes.toString('hex', 0, 14)).join(' ')
      tally.differences.push(`as ${role}: frames ${heads}\n  ours: ${seen[0]}\n  node: ${seen[1]}`)
    }
  }
  if (theirs.received.has(DAMAGED_ID) && !ours.received.has(DAMAGED_ID)) {
    count(
      tally.stricter,
      ours.failures[0]?.replace(/".*"|(?<=index )\d+/, '…') ?? 'the message is incomplete',
    )
  }
  for (const end of both) end.close()
}

/** Returns why node:http2 may drop a field of a message, or refuse it, or null. The gateway forwards none of these fields. */
function ruleOfFields({ head, trailers }: Message): string | null {
  if (trailers?.includes('content-length') || trailers?.includes('host'))
    return 'RFC 9110 6.5.1: Content-Length and Host in trailers are dropped later'
  const hasSpareLength = head[1] === '204' && head.includes('content-length')
  return hasSpareLength ? 'RFC 9110 8.6: Content-Length of a 204 is dropped later' : null
}

/** Returns why we may accept a message that node:http2 has not delivered, or null. */
function ruleOfFrames(ours: Endpoint, frames: readonly Buffer[]): string | null {
  const has = (type: number, flags = 0): boolean =>
    frames.some((bytes) => bytes[3] === type && (bytes[4]! & flags) === flags)
  if (has(FRAME.GOAWAY)) return 'RFC 9113 6.8: streams may complete after GOAWAY'
  if (has(FRAME.SETTINGS, FLAG.ACK) || has(FRAME.PING, FLAG.ACK))
    return 'RFC 9113 6.5.3, 6.7: no error is defined for a spare ACK'
  if (has(ALTSVC)) return 'RFC 9113 5.5: we do not know ALTSVC, so we ignore it'
  return ours.failures.length > 0 ? 'both fail, but we had the whole message by then' : null
}

function textOf({ received }: Endpoint, id: number): string | undefined {
  const message = received.get(id)
  return message && textOfMessage(message)
}

function count(counts: Map<string, number>, key: string): void {
  counts.set(key, (counts.get(key) ?? 0) + 1)
}

async function feed(ends: readonly Endpoint[], bytes: Buffer): Promise<void> {
  for (const end of ends) {
    if (bytes.length > 0) end.feed(bytes)
    end.take()
  }
  await nextTurn()
  await nextTurn()
}

/** Writes a message with random padding, priority fields, fragments and table sizes. */
function framesOf(id: number, message: Message, encoder: HpackEncoder, random: Random): Buffer[] {
  const { interims, head, body, trailers } = message
  const frames: Buffer[] = []
  const add = (type: number, flags: number, payload: Buffer): void => {
    const padding = random.below(20)
    const padded = Buffer.concat([Buffer.of(padding), payload, Buffer.alloc(padding)])
    const isPadded = type !== FRAME.CONTINUATION && random.below(4) === 0
    frames.push(
      isPadded ? frame(type, flags | FLAG.PADDED, id, padded) : frame(type, flags, id, payload),
    )
  }
  const addBlock = (fields: string[], flags: number): void => {
    if (random.below(8) === 0) encoder.limitTable(pick(random, [0, 200, 4_096]))
    const room = Buffer.alloc(encodedBytesMax(fields))
    const [first, ...more] = piecesOf(room.subarray(0, encoder.encode(fields, room, 0)), random)
    const last = more.length === 0 ? FLAG.END_HEADERS : 0
    if (random.below(4) > 0) add(FRAME.HEADERS, flags | last, first!)
    else add(FRAME.HEADERS, flags | last | FLAG.PRIORITY, Buffer.concat([Buffer.alloc(5), first!]))
    for (const piece of more)
      add(FRAME.CONTINUATION, piece === more.at(-1) ? FLAG.END_HEADERS : 0, piece)
  }
  for (const interim of interims) addBlock(interim, 0)
  const isHeadOnly = body.length === 0 && trailers === null && random.below(2) === 0
  addBlock(head, isHeadOnly ? FLAG.END_STREAM : 0)
  const pieces = isHeadOnly ? [] : piecesOf(body, random)
  for (const piece of pieces)
    add(FRAME.DATA, piece === pieces.at(-1) && trailers === null ? FLAG.END_STREAM : 0, piece)
  if (trailers !== null) addBlock(trailers, FLAG.END_STREAM)
  return frames
}

/** Cuts bytes into a few pieces, each small enough for a frame with padding. */
function piecesOf(bytes: Buffer, random: Random): Buffer[] {
  const cut = random.below(3) === 0 ? random.below(bytes.length + 1) : bytes.length
  const pieces: Buffer[] = []
  let at = 0
  do {
    const end = Math.min(at < cut ? cut : bytes.length, at + PAYLOAD_BYTES_MAX - 32)
    pieces.push(bytes.subarray(at, end))
    at = end
  } while (at < bytes.length)
  return pieces
}

function damageFields(fields: string[], random: Random): void {
  const place = (): number => 2 * random.below(fields.length / 2 + 1)
  const kind = random.below(4)
  const moved = kind < 2 ? fields.splice(place(), 2) : pick(random, ODD_FIELDS)
  if (kind > 0) fields.splice(place(), 0, ...moved)
}

function damageFrames(frames: Buffer[], random: Random): void {
  const at = random.below(frames.length)
  const bytes = frames[at]!
  const flip = (index: number): void => void (bytes[index] = bytes[index]! ^ (1 << random.below(8)))
  const payload = Buffer.from(
    Array.from({ length: pick(random, [0, 4, 5, 6, 8]) }, () => pick(random, [0, 0, 1, 5])),
  )
  const other = frame(
    random.below(12),
    pick(random, [0, 1, 4, 5]),
    pick(random, [0, 2, DAMAGED_ID, 7]),
    payload,
  )
  pick(random, [
    () => flip(pick(random, [2, 3, 4, 4, 5, 8])),
    () => flip(Math.min(bytes.length - 1, 9 + random.below(12))),
    () => flip(bytes.length - 1 - random.below(Math.min(bytes.length, 40))),
    () => frames.splice(at, 1),
    () => frames.splice(at, 0, bytes),
    () => frames.splice(random.below(frames.length), 0, ...frames.splice(at, 1)),
    () => frames.splice(at, 0, other),
  ])()
}

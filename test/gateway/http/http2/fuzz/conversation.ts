// Our engine talks with node:http2. Each must receive exactly what the other has sent, however the bytes are split.
import { setImmediate as nextTurn } from 'node:timers/promises'
import type { Role } from '#gateway/http/http2/frames.ts'
import type { Random } from '#shared/base/random.ts'
import { OurEndpoint, type Endpoint } from './endpoint.ts'
import { pick, randomMessage, textOfMessage, type Message, type Tally } from './messages.ts'
import { NodeEndpoint } from './node-endpoint.ts'

/** Nothing waits for a clock or the system. After this many turns without a byte, the connection is stuck. */
const QUIET_TURNS = 10
const BATCHES = 4
const BODY_BYTES_MAX = 300_000

/** Runs one connection with random settings, on which we have `role`. */
export async function converse(role: Role, random: Random, tally: Tally): Promise<void> {
  const requests = new Map<number, Message>()
  const responses = new Map<number, Message>()
  const cancelled = new Set<number>()
  const respond = (id: number): void => server.send(id, responses.get(id)!)
  const ours = new OurEndpoint(role, random, (id) => {
    if (cancelled.has(id)) ours.cancel(id)
    else if (role === 'server') respond(id)
  })
  const theirs = new NodeEndpoint(
    role === 'client' ? 'server' : 'client',
    { settings: randomSettings(random), paddingStrategy: random.below(3) },
    role === 'client' ? respond : () => {},
  )
  const [client, server]: readonly [Endpoint, Endpoint] =
    role === 'client' ? [ours, theirs] : [theirs, ours]
  await carry(ours, theirs, random)
  for (let batch = 0; batch < BATCHES && !theirs.session.destroyed; batch++) {
    for (let count = 1 + random.below(60); count > 0; count--) {
      const id = 2 * requests.size + 1
      requests.set(id, randomMessage(random, 'request', BODY_BYTES_MAX))
      responses.set(id, randomMessage(random, 'response', BODY_BYTES_MAX))
      if (random.below(30) === 0) cancelled.add(id)
      client.send(id, requests.get(id)!)
    }
    if (random.below(3) === 0) theirs.session.settings(randomSettings(random))
    await carry(ours, theirs, random)
  }
  const lost = [...requests.keys()].filter((id) => {
    if (cancelled.has(id)) return false
    tally.messages += 2
    return (
      !isSame(requests.get(id)!, server.received.get(id)) ||
      !isSame(responses.get(id)!, client.received.get(id))
    )
  })
  if (lost.length > 0 || ours.leftovers > 0) {
    const failures = [...new Set([...ours.failures, ...theirs.failures])].join('; ')
    tally.differences.push(
      `as ${role}: streams [${lost.join()}] differ, ${ours.leftovers} left over: ${failures}`,
    )
  }
  ours.close()
  theirs.close()
}

function randomSettings(random: Random) {
  return {
    headerTableSize: pick(random, [0, 100, 4_096, 65_536]),
    initialWindowSize: pick(random, [2_000, 65_535, 1_000_000]),
    maxFrameSize: pick(random, [16_384, 100_000]),
  }
}

function isSame(sent: Message, received: Message | undefined): boolean {
  return received !== undefined && textOfMessage(sent) === textOfMessage(received)
}

/** Carries bytes both ways until neither side has any. Our side reads them in random pieces. */
async function carry(ours: Endpoint, theirs: Endpoint, random: Random): Promise<void> {
  for (let quiet = 0; quiet < QUIET_TURNS; quiet++) {
    const [toUs, toThem] = [theirs.take(), ours.take()]
    if (toUs.length + toThem.length > 0) quiet = 0
    if (toThem.length > 0) theirs.feed(toThem)
    for (let at = 0; at < toUs.length;) {
      const size = 1 + random.below(pick(random, [12, 500, 70_000]))
      ours.feed(toUs.subarray(at, at + size))
      at += size
    }
    await nextTurn()
  }
}

// Goal: every node drops the same idempotency keys at the same write, so a repeat is new on all nodes or on none.
// Method: a cluster that remembers few keys, and one client. After each write a node may fail. The client keeps a list
// of its writes; the oracle compares the nodes.
import '../kit/test-plugins.ts'
import { expect, test } from 'vitest'
import { Random } from '#shared/base/random.ts'
import { calmWorld, isolate, putMany, putRequest, send, until } from './directed.ts'
import type { Machine } from './machine.ts'
import type { ApiRequest } from './node-api.ts'
import { SHORT } from './profiles.ts'
import type { World } from './world.ts'

const KEYS_MAX = 6
const LITTLE = { ...SHORT, logEntries: 12, logCheckMs: 50 }

/** Causes a failure of one node. Resolves when all nodes respond again. */
async function disturb(world: World, random: Random): Promise<void> {
  const machine = pick(random, world.machines)
  const dice = random.below(4)
  if (dice < 2) {
    machine.crash(dice === 0 ? 'power' : 'process')
    machine.start()
  } else if (dice === 2) {
    world.leader?.node?.membership.transferLeadership(null).catch(() => {})
  } else {
    // The others have compacted the entries that it needs, so it gets a snapshot.
    isolate(world, machine)
    await until(world, 'the others lead', () => (world.leader ?? machine) !== machine)
    await putMany(world, 20)
    world.network.heal()
  }
  await until(world, 'all are there, and equal', () =>
    world.machines.every(({ node }) => {
      const leader = world.leader?.node
      return node !== null && leader !== undefined && node.state.hash === leader?.state.hash
    }),
  )
}

function pick(random: Random, machines: readonly Machine[]): Machine {
  const machine = machines[random.below(machines.length)]
  if (machine === undefined) throw new RangeError('there is always a machine')
  return machine
}

test.each([1, 2, 3, 4, 5, 6])(
  'the last keys are known on every node, and no others: seed %i',
  async (seed) => {
    const idempotency = { keysMax: KEYS_MAX, resultsMax: 1_000 }
    const world = await calmWorld(3, { idempotency, retention: LITTLE })
    const random = new Random(seed)
    const written: { readonly request: ApiRequest; revision: number }[] = []
    let repeats = 0
    for (let step = 0; step < 60; step++) {
      if (random.below(6) === 0) await disturb(world, random)
      const { newest } = world.oracle
      const known = random.below(2) === 0 ? written.at(-1 - random.below(2 * KEYS_MAX)) : undefined
      const isRemembered = known !== undefined && newest - known.revision < KEYS_MAX
      const request = known?.request ?? putRequest(`k${step % 3}`)
      const answer = await send(world, pick(random, world.machines), request)
      expect(answer).toMatchObject({
        status: 200,
        revision: isRemembered ? known.revision : newest + 1,
      })
      if (isRemembered) repeats++
      else if (known === undefined) written.push({ request, revision: answer.revision })
      else known.revision = answer.revision
    }
    expect(repeats).toBeGreaterThan(0)
  },
)

// Goal: a rollout ends exactly once, with the right outcome, whatever happens to its leader. Method: the real controller on every
// node of a simulated cluster, with modelled gateways.
import '../kit/test-plugins.ts'
import { expect, test } from 'vitest'
import { RolloutController } from '#control-plane/fleet/rollouts/controller.ts'
import type { GatewayStatus } from '#control-plane/ports.ts'
import { parseDefinition } from '#shared/definitions/parse.ts'
import { SILENT } from '#shared/base/logger.ts'
import { GroupIndex } from '#shared/routing/groups/group-index.ts'
import { Random } from '#shared/base/random.ts'
import { BAD_CHANGES, ModelGateway, oneOf, STEADY } from '../checkers/traffic-model.ts'
import { calmWorld, isolate, leaderOf, outcome, put, until } from './directed.ts'
import type { World } from './world.ts'
import { LocalControlPlane } from '#control-plane/node/local-control-plane.ts'
import type { Node } from '#control-plane/node/node.ts'

const TICK_MS = 100
const SEEDS = Array.from({ length: 6 }, (_, at) => at + 1)

function rolloutIn(world: World) {
  const all = world.machines.flatMap(({ node }) => [...(node?.state.view('Rollout') ?? [])])
  const rollouts = all.filter((each) => each.kind === 'Rollout')
  return rollouts.sort((a, b) => b.revision - a.revision)[0]
}

async function startRollout(world: World): Promise<void> {
  const spec = { routes: [{ path: '/changed' }], upstream: 'http://127.0.0.1:9000' }
  const parsed = parseDefinition({ kind: 'Api', name: 'orders', spec })
  const { node } = leaderOf(world)
  if (!parsed.ok || node === null) throw new Error('the rollout cannot start')
  const operations = [{ op: 'put', definition: parsed.value, ifRevision: null }] as const
  const rollout = { steps: [25, 50, 75], bakeMs: 2_000, expect: [], ifUnknown: 'wait' as const }
  const about = { key: null, author: 'test', message: null, ifConfigRevision: null, dryRun: false }
  await outcome(
    world,
    node.write({ ...about, action: { type: 'operations', operations }, rollout }),
  )
}

test.each(SEEDS)('a rollout survives crashes and partitions of leaders (seed %i)', async (seed) => {
  const random = new Random(seed)
  const world = await calmWorld(3)
  await put(world, 'orders')
  await startRollout(world)
  const isBad = seed % 2 === 0
  const fleet = ['a', 'b', 'c', 'd'].map((name) => ({ name, model: new ModelGateway(random, 50) }))
  let statuses: GatewayStatus[] = []
  const controlled = new WeakSet<object>()
  const leaders = new Set<string>()
  let faultAtMs = 0
  for (let ms = 0, rollout = rolloutIn(world); rollout?.spec.state === 'running'; ms += TICK_MS) {
    expect(ms).toBeLessThan(300_000)
    for (const { node, life } of world.machines) {
      if (node === null || life === null || controlled.has(node)) continue
      controlled.add(node)
      const gateways = { statuses: () => statuses }
      const groups = { settled: () => Promise.resolve(), index: new GroupIndex() }
      void new RolloutController({
        plane: planeOf(node),
        clock: life,
        gateways,
        groups,
        logger: SILENT,
      })
    }
    const { name: id, spec } = rollout
    statuses = fleet.map(({ name, model }) => {
      model.measure(id, spec.step)
      // The fault shows only under the load of the last step.
      const fails = isBad && spec.step === 3 && spec.canaries.some((each) => each.name === name)
      model.serve((fails && BAD_CHANGES['no route']) || STEADY, TICK_MS)
      const measured = { id, step: spec.step, fault: null, ...model.measure(id, spec.step) }
      const report = { revision: 0, hash: '', version: '', quarantined: [], instance: name }
      return {
        name,
        node: '',
        connected: true,
        lastReportMs: 0,
        report: { ...report, rollout: measured },
      }
    })
    const { leader } = world
    if (leader !== null && ms >= faultAtMs) {
      leaders.add(leader.name)
      world.network.heal()
      for (const machine of world.machines) if (!machine.isUp) machine.start()
      if (random.fraction() < 0.5) isolate(world, leader)
      else leader.crash(oneOf(random, ['process', 'power'] as const))
      faultAtMs = ms + oneOf(random, [1_500, 2_500, 4_000])
    }
    await world.pass(TICK_MS)
    rollout = rolloutIn(world) ?? rollout
  }

  world.network.heal()
  for (const machine of world.machines) if (!machine.isUp) machine.start()
  await until(world, 'all nodes are equal', () =>
    world.machines.every(({ node }) => node?.state.revision === world.oracle.newest),
  )
  expect(leaders.size).toBeGreaterThan(1)
  // The API, the start, three steps and the end.
  expect(world.oracle.newest).toBe(6)
  for (const { node } of world.machines) {
    expect(node?.state.get('Rollout', '2')?.spec).toMatchObject({
      state: isBad ? 'halted' : 'promoted',
      step: 3,
    })
    expect(node?.state.get('Api', 'orders')?.revision).toBe(isBad ? 1 : 6)
    expect(node?.state.view('StagedChange').count).toBe(0)
  }
})

test.each([
  ['returns after a minute', 60_000, 'promoted'],
  ['never returns', Infinity, 'halted'],
])('a new leader waits for a fleet that %s', async (_, awayMs, state) => {
  const world = await calmWorld(1)
  await put(world, 'orders')
  await startRollout(world)
  const fleet = ['a', 'b'].map((name) => ({ name, model: new ModelGateway(new Random(1), 50) }))
  let statuses: GatewayStatus[] = []
  const control = (): RolloutController => {
    const { node, life } = leaderOf(world)
    if (node === null || life === null) throw new Error('the leader is down')
    const groups = { settled: () => Promise.resolve(), index: new GroupIndex() }
    const gateways = { statuses: () => statuses }
    return new RolloutController({
      plane: planeOf(node),
      clock: life,
      gateways,
      groups,
      logger: SILENT,
    })
  }
  const serve = async (isConnected: boolean): Promise<void> => {
    const step = rolloutIn(world)?.spec.step ?? 0
    statuses = (isConnected ? fleet : []).map(({ name, model }) => {
      model.measure('2', step)
      model.serve(STEADY, TICK_MS)
      const rollout = { id: '2', step, fault: null, ...model.measure('2', step) }
      const report = {
        revision: 0,
        hash: '',
        version: '',
        quarantined: [],
        instance: name,
        rollout,
      }
      return { name, node: '', connected: true, lastReportMs: 0, report }
    })
    await world.pass(TICK_MS)
  }
  control()
  while (rolloutIn(world)?.spec.step !== 1) await serve(true)
  const machine = leaderOf(world)
  machine.crash('process')
  machine.start()
  await until(world, 'a leader', () => world.leader !== null && rolloutIn(world) !== undefined)
  statuses = []
  control()
  for (let ms = 0; rolloutIn(world)?.spec.state === 'running'; ms += TICK_MS) {
    expect(ms).toBeLessThan(300_000)
    await serve(ms >= awayMs)
  }
  expect(rolloutIn(world)?.spec.state).toBe(state)
})

function planeOf(node: Node): LocalControlPlane {
  const plane = new LocalControlPlane(() => node.self)
  plane.attach(node)
  return plane
}

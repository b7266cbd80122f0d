import { hash } from 'node:crypto'
import type { Definition } from '#shared/definitions/kinds.ts'
import type { RolloutSpec } from '#shared/definitions/rollout.ts'
import { DEFAULT_GROUP, hasGroup } from '#shared/base/groups.ts'
import type { GatewayStatus } from '../../ports.ts'
import { evaluateStep, nameTokens } from './verdict.ts'
import { mayServe } from '../gateway-registry.ts'
import { gatewayId } from '../gateway-id.ts'

/** How long a step waits for the first reports of the gateways that its canaries are compared with. */
const REFERENCE_WAIT_MS = 3_000

export type RolloutDefinition = Extract<Definition, { kind: 'Rollout' }>

/** What a running rollout should do now. `absent`: halt if that lasts, because a canary may only be changing nodes. `replace`: choose new canaries for this step. */
export type Progress = {
  readonly type: 'wait' | 'advance' | 'halt' | 'absent' | 'replace'
  readonly reason: string
}

/** Decides how a running rollout continues, from the statuses of all gateways. Pure. */
export function decideProgress(
  { name: id, spec }: RolloutDefinition,
  statuses: readonly GatewayStatus[],
): Progress {
  if (spec.canaries.length === 0) return decideWithoutCanaries(spec, statuses)
  const faults = findFaults(id, spec, statuses)
  const fatal = faults.find(({ type }) => type === 'halt')
  if (fatal !== undefined) return fatal
  const progress = judgeTraffic(id, spec, eligible(spec, statuses))
  if (progress.type === 'halt') return progress
  const stops = faults.filter(({ type }) => type === 'replace')
  if (stops[0] === undefined) return faults[0] ?? progress
  // A failed liveness probe looks like a planned stop.
  const count = stops.length + (spec.stopped?.length ?? 0)
  if (count < 2 || count < spec.canaries.length / 2) return stops[0]
  return { type: 'halt', reason: `${count} canaries have stopped in one step: ${stops[0].reason}` }
}

function decideWithoutCanaries(spec: RolloutSpec, statuses: readonly GatewayStatus[]): Progress {
  if (eligible(spec, statuses).length > 0)
    return { type: spec.step === 0 ? 'advance' : 'replace', reason: 'starting' }
  if (spec.stopped?.length)
    return { type: 'absent', reason: 'its canary has stopped, and no gateway can replace it' }
  // The rule protects gateways that are only disconnected, but must not block a group that has none.
  const mayProceed =
    spec.requiredIn === undefined
      ? spec.ifUnknown === 'proceed' || spec.groups.length === 0
      : !statuses.some(
          (each) => hasGroup(spec.groups, each.group ?? DEFAULT_GROUP) && mayServe(each),
        )
  const reason = 'no gateway of the affected groups is connected'
  return mayProceed
    ? { type: 'advance', reason: `it proceeded untested (${reason})` }
    : { type: 'wait', reason }
}

function judgeTraffic(id: string, spec: RolloutSpec, fleet: readonly GatewayStatus[]): Progress {
  const isChosen = canaryTest(spec)
  const measuredBy = ({ report, token }: GatewayStatus) =>
    report?.rollout?.id === id && report.rollout.step === spec.step
      ? [{ ...report.rollout, token }]
      : []
  const groups = [...byGroup(fleet)].flatMap(([group, gateways]) => {
    // The last report of a replacement may be from before it got the change.
    const canaries = gateways
      .filter(isChosen)
      .flatMap(measuredBy)
      .filter(({ isStable }) => !isStable)
    const stable = gateways.filter((each) => !isChosen(each))
    const others = stable.flatMap(measuredBy)
    const waitMs = others.length < stable.length ? REFERENCE_WAIT_MS : 0
    return canaries.some(({ now }) => now.ms >= waitMs) ? { group, canaries, others } : []
  })
  const { type, reason } = evaluateStep(groups, spec)
  if (type === 'worse') return { type: 'halt', reason }
  const baked = groups
    .flatMap(({ canaries }) => canaries)
    .filter(({ now }) => now.ms >= spec.bakeMs)
  const passes = type === 'same' || (type === 'unknown' && spec.ifUnknown === 'proceed')
  if (!passes || baked.length < spec.canaries.length) return { type: 'wait', reason }
  return { type: 'advance', reason: type === 'same' ? reason : `it proceeded untested (${reason})` }
}

/** The spec for the next step, or null after the last one. Canaries stay canaries. Pure. */
export function nextStep(
  { name: id, spec }: RolloutDefinition,
  statuses: readonly GatewayStatus[],
): RolloutSpec | null {
  if (spec.step >= spec.steps.length) return null
  return { ...addCanaries(id, { ...spec, step: spec.step + 1 }, statuses), stopped: [] }
}

/** The spec for the same step, with other gateways in place of the canaries that have stopped as planned. Pure. */
export function replaceCanaries(
  { name: id, spec }: RolloutDefinition,
  statuses: readonly GatewayStatus[],
): RolloutSpec {
  const stops = findFaults(id, spec, statuses).filter(({ type }) => type === 'replace')
  const stopped = [...(spec.stopped ?? []), ...stops.map(({ instance }) => instance)]
  const canaries = spec.canaries.filter(({ instance }) => !stopped.includes(instance))
  return addCanaries(id, { ...spec, stopped, canaries }, statuses)
}

/**
 * Adds canaries up to the percentage of the step. The groups take turns, beginning with those that require steps, and each keeps its
 * last gateway as long as possible. For example, the groups a1 a2 a3, b1 b2 and c1 give a1 b1, then a2, then c1 b2 a3.
 */
function addCanaries(
  id: string,
  spec: RolloutSpec,
  statuses: readonly GatewayStatus[],
): RolloutSpec {
  const fleet = eligible(spec, statuses)
  const isChosen = canaryTest(spec)
  const shuffled = fleet
    // Each rollout starts with other gateways.
    .map((each) => ({ each, order: isChosen(each) ? '' : hash('md5', id + gatewayId(each)) }))
    .sort((a, b) => (a.order < b.order ? -1 : 1))
    .map(({ each }) => each)
  const candidates = [...byGroup(shuffled)].flatMap(([group, gateways]) =>
    gateways.map((each, turn) => ({
      each,
      turn: turn === gateways.length - 1 ? fleet.length + turn : turn,
      priority: Number(hasGroup(spec.requiredIn ?? [], group)),
    })),
  )
  const count = Math.max(1, Math.floor((fleet.length * (spec.steps[spec.step - 1] ?? 0)) / 100))
  const added = candidates
    .filter(({ each }) => !isChosen(each))
    .sort((a, b) => a.turn - b.turn || b.priority - a.priority)
    .slice(0, Math.max(0, count - spec.canaries.length))
    .map(({ each }) => ({ name: each.name, instance: each.report?.instance ?? '' }))
  return { ...spec, gateways: fleet.length, canaries: [...spec.canaries, ...added] }
}

/** Whether as many gateways are connected as when the current step began. Pure. */
export function isFleetComplete(spec: RolloutSpec, statuses: readonly GatewayStatus[]): boolean {
  return eligible(spec, statuses).length >= spec.gateways
}

/** The gateways of the affected groups that can take part. */
function eligible(
  { groups, stopped = [] }: RolloutSpec,
  statuses: readonly GatewayStatus[],
): GatewayStatus[] {
  return statuses.filter(
    ({ connected, group = DEFAULT_GROUP, report }) =>
      connected &&
      hasGroup(groups, group) &&
      report?.instance !== undefined &&
      !stopped.includes(report.instance) &&
      report.otherCluster === undefined,
  )
}

/** Returns whether a gateway is a canary. Its name alone is not enough, because two processes may share it. */
function canaryTest({ canaries }: RolloutSpec): (status: GatewayStatus) => boolean {
  const chosen = new Set(canaries.map(({ name, instance }) => `${name} ${instance}`))
  return ({ name, report }) => chosen.has(`${name} ${report?.instance}`)
}

function byGroup(gateways: readonly GatewayStatus[]): ReadonlyMap<string, GatewayStatus[]> {
  return Map.groupBy(gateways, ({ group = DEFAULT_GROUP }) => group)
}

function findFaults(id: string, { canaries }: RolloutSpec, statuses: readonly GatewayStatus[]) {
  const byName = Map.groupBy(statuses, ({ name }) => name)
  return canaries.flatMap((canary) => {
    const fault = findFault(id, canary, byName.get(canary.name) ?? [])
    return fault === null ? [] : { ...fault, instance: canary.instance }
  })
}

function findFault(
  id: string,
  { name, instance }: RolloutSpec['canaries'][number],
  namesakes: readonly GatewayStatus[],
): Progress | null {
  const status = namesakes.find(({ report }) => report?.instance === instance) ?? namesakes[0]
  const found = (type: Progress['type'], what: string): Progress => ({
    type,
    reason: `gateway ${name} ${what}${nameTokens(status ? [status] : [])}`,
  })
  const report = status?.report
  // A node may still know the report of an earlier process, until the gateway connects again.
  if (status?.connected === true && report && report.instance !== instance)
    return report.isReloaded ? found('replace', 'was reloaded') : found('halt', 'has restarted')
  if (report?.instance === instance && report.rollout?.id === id && report.rollout.fault !== null)
    return found('halt', report.rollout.fault)
  if (status?.gone === 'stopped' && report?.instance === instance)
    return found('replace', 'has stopped')
  return status?.connected === true && report ? null : found('absent', 'has disappeared')
}

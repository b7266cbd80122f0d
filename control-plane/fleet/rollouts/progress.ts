import { hash } from 'node:crypto'
import type { Definition } from '#shared/definitions/kinds.ts'
import type { RolloutSpec } from '#shared/definitions/rollout.ts'
import { DEFAULT_GROUP, hasGroup } from '#shared/base/groups.ts'
import type { GatewayStatus } from '../../ports.ts'
import { evaluateStep } from './verdict.ts'
import { gatewayId } from '../gateway-id.ts'

export type RolloutDefinition = Extract<Definition, { kind: 'Rollout' }>

/** What a running rollout should do now. `absent`: halt if that lasts, because a canary may only be changing nodes. */
export type Progress = {
  readonly type: 'wait' | 'advance' | 'halt' | 'absent'
  readonly reason: string
}

/** Decides how a running rollout continues, from the statuses of all gateways. Pure. */
export function decideProgress(
  { name: id, spec }: RolloutDefinition,
  statuses: readonly GatewayStatus[],
): Progress {
  const fleet = eligible(spec, statuses)
  const isProceeding = spec.ifUnknown === 'proceed' || spec.groups.length === 0
  if (spec.step === 0) {
    const reason = fleet.length > 0 ? 'starting' : 'no gateway of the affected groups is connected'
    return { type: fleet.length > 0 || isProceeding ? 'advance' : 'wait', reason }
  }
  const byName = Map.groupBy(statuses, ({ name }) => name)
  const measuredBy = ({ report }: GatewayStatus) =>
    report?.rollout?.id === id && report.rollout.step === spec.step ? report.rollout : null
  const faults = spec.canaries.flatMap(
    (canary) => findFault(id, canary, byName.get(canary.name) ?? []) ?? [],
  )
  const fatal = faults.find(({ type }) => type === 'halt')
  if (fatal !== undefined) return fatal
  const isChosen = canaryTest(spec)
  const groups = Array.from(byGroup(fleet), ([group, gateways]) => ({
    group,
    canaries: gateways.flatMap((each) => (isChosen(each) && measuredBy(each)) || []),
    others: gateways.flatMap((each) => (!isChosen(each) && measuredBy(each)) || []),
  }))
  const verdict = evaluateStep(groups, spec)
  if (verdict.type === 'worse') return { type: 'halt', reason: verdict.reason }
  if (faults[0] !== undefined) return faults[0]
  const baked = groups
    .flatMap(({ canaries }) => canaries)
    .filter(({ now }) => now.ms >= spec.bakeMs)
  const mayAdvance =
    baked.length === spec.canaries.length && (verdict.type === 'same' || isProceeding)
  if (!mayAdvance) return { type: 'wait', reason: verdict.reason }
  const { type, reason } = verdict
  return { type: 'advance', reason: type === 'same' ? reason : `it proceeded untested (${reason})` }
}

/** The spec for the next step, or null after the last one. Canaries stay canaries. Pure. */
export function nextStep(
  { name: id, spec }: RolloutDefinition,
  statuses: readonly GatewayStatus[],
): RolloutSpec | null {
  const percent = spec.steps[spec.step]
  if (percent === undefined) return null
  const fleet = eligible(spec, statuses)
  const isChosen = canaryTest(spec)
  const canaries = [...byGroup(fleet).values()].flatMap((gateways) =>
    gateways
      // Each rollout starts with other gateways.
      .map((each) => ({ each, order: isChosen(each) ? '' : hash('md5', id + gatewayId(each)) }))
      .sort((a, b) => (a.order < b.order ? -1 : 1))
      .filter(
        ({ order }, at) =>
          order === '' || at < Math.max(1, Math.floor((gateways.length * percent) / 100)),
      )
      .map(({ each }) => ({ name: each.name, instance: each.report?.instance ?? '' })),
  )
  return { ...spec, step: spec.step + 1, gateways: fleet.length, canaries }
}

/** Whether as many gateways are connected as when the current step began. Pure. */
export function isFleetComplete(spec: RolloutSpec, statuses: readonly GatewayStatus[]): boolean {
  return eligible(spec, statuses).length >= spec.gateways
}

/** The gateways of the affected groups that can take part. */
function eligible({ groups }: RolloutSpec, statuses: readonly GatewayStatus[]): GatewayStatus[] {
  return statuses.filter(
    ({ connected, group = DEFAULT_GROUP, report }) =>
      connected &&
      hasGroup(groups, group) &&
      report?.instance !== undefined &&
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

function findFault(
  id: string,
  { name, instance }: RolloutSpec['canaries'][number],
  namesakes: readonly GatewayStatus[],
): Progress | null {
  const status = namesakes.find(({ report }) => report?.instance === instance) ?? namesakes[0]
  const halt = (what: string): Progress => ({ type: 'halt', reason: `gateway ${name} ${what}` })
  const report = status?.report
  // A node may still know the report of an earlier process, until the gateway connects again.
  if (status?.connected === true && report && report.instance !== instance)
    return halt('has restarted')
  if (status?.gone === 'stopped' && report?.instance === instance) return halt('has stopped')
  if (status?.connected !== true || !report)
    return { type: 'absent', reason: `gateway ${name} has disappeared` }
  const fault = report.rollout?.id === id ? report.rollout.fault : null
  return fault === null ? null : halt(fault)
}

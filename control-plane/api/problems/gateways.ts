import { setTimeout as pause } from 'node:timers/promises'
import type { FleetTarget, Gateway, TargetList } from '#shared/api/gateways.ts'
import { definitionKey, splitKey } from '#shared/definitions/changes.ts'
import { parseKind } from '#shared/definitions/kinds.ts'
import { isFailing, NO_TARGETS_FOUND } from '#shared/protocols/target-standings.ts'
import { counted, listSome } from '#shared/text/phrases.ts'
import { listTargets } from '../gateways/targets.ts'
import { formatKey, type Check, type Finding, type Installation } from './check.ts'
import { reportAlarm } from './nodes.ts'

/** How long a gateway may take to apply a change before it counts as lagging. */
const LAG_MS = 2_000
const LAG_POLL_MS = 100
/** A target without health checks may have recovered unnoticed, so after this long its last failure is only a warning. */
const FAILURE_AGE_MS_MAX = 300_000

/** The checks of gateways, and of the targets that they report. */
export const GATEWAY_CHECKS: readonly Check[] = [checkTargets, checkGateways, checkLag]

function* checkGateways({ gateways }: Installation): Generator<Finding> {
  if (!gateways.some(({ connected }) => connected)) {
    yield {
      code: 'NO_GATEWAY',
      severity: 'warning',
      subject: 'Cluster',
      message: 'No gateway is connected.',
      remedy: 'Start one with `raftway gateway start`.',
    }
  }
  for (const { name, alarms, quarantined, connected, otherCluster, status } of gateways) {
    const subject = `Gateway/${name}`
    if (otherCluster !== null && status === 'stopped') {
      yield {
        code: 'GATEWAY_UNCONFIRMED',
        severity: 'warning',
        subject,
        message: `Gateway ${name} has stopped while it was waiting for a confirmation.`,
        remedy: 'Start it and run `raftway gateway confirm`, or forget it.',
      }
    }
    for (const alarm of alarms) yield reportAlarm(subject, alarm)
    for (const each of connected ? quarantined : []) {
      const key = definitionKey(each.kind, each.name)
      yield {
        code: 'QUARANTINED',
        severity: 'error',
        subject,
        message: `Gateway ${name} cannot use ${key}: ${each.reason}`,
        remedy:
          'Correct the definition, upgrade the gateway, or give it a missing plugin with --plugins.',
        related: [key],
      }
    }
  }
}

/** Every gateway is behind for a moment after a write, so this waits until each has made progress. */
async function* checkLag({ api, gateways }: Installation): AsyncGenerator<Finding> {
  const isStuck = ({ name, revision }: Gateway): boolean =>
    api.gateways.named(name).some((now) => now.connected && now.report?.revision === revision)
  let lagging = gateways.filter(({ connected, behind }) => connected && (behind ?? 0) > 0)
  for (let waitedMs = 0; lagging.length > 0 && waitedMs < LAG_MS; waitedMs += LAG_POLL_MS) {
    await pause(LAG_POLL_MS)
    lagging = lagging.filter(isStuck)
  }
  for (const { name, behind, node } of lagging) {
    yield {
      code: 'GATEWAY_LAGS',
      severity: 'error',
      subject: `Gateway/${name}`,
      message: `Gateway ${name} is ${counted(behind ?? 0, 'change')} behind, and is not catching up.`,
      remedy: `Check its log, and its connection to node ${node}.`,
      related: ['lag'],
    }
  }
}

async function* checkTargets({ api, request }: Installation): AsyncGenerator<Finding> {
  const { items, discoveryFailures } = await listTargets({ api, request })
  const byOwner = Map.groupBy(items, ({ upstream }) => findOwner(upstream))
  for (const failure of discoveryFailures)
    yield reportDiscovery(failure, byOwner.get(findOwner(failure.upstream)) ?? [])
  // An extension reports the problems of the targets that it has added, such as the replicas of a service.
  const isAdded = (upstream: string): boolean => parseKind(splitKey(upstream).kind) === null
  const explained = new Set(
    items.flatMap((each) => (isAdded(each.upstream) && isFailing(each) ? each.url : [])),
  )
  for (const [owner, targets] of byOwner) {
    if (isAdded(owner) || !targets.some(isFailing)) continue
    const isSymptom = targets.filter(isFailing).every(({ url }) => explained.has(url))
    yield { ...reportTargets(owner, targets, api.clock.now()), isSymptom }
  }
}

function reportDiscovery(
  { upstream, reason, since }: TargetList['discoveryFailures'][number],
  targets: readonly FleetTarget[],
): Finding {
  const subject = findOwner(upstream)
  const isEmpty = reason === NO_TARGETS_FOUND
  const hasTargets = !isEmpty && targets.some((target) => target.upstream === upstream)
  return {
    code: 'DISCOVERY_FAILING',
    severity: hasTargets ? 'warning' : 'error',
    subject,
    message: `Discovery of ${formatKey(subject)} is failing: ${reason}${hasTargets ? '. The last targets stay in use.' : ''}`,
    remedy: 'Check `discover` of the upstream, and the source that it refers to.',
    related: isEmpty ? [] : [reason],
    since,
    isSymptom: true,
  }
}

function reportTargets(subject: string, targets: readonly FleetTarget[], nowMs: number): Finding {
  // Several routes of an API may have the same target.
  const count = new Set(targets.map(({ url }) => url)).size
  const failing = targets.filter(isFailing)
  const urls = [...new Set(failing.map(({ url }) => url))]
  const isCurrent = failing.some(
    ({ state, lastFailure }) =>
      state !== 'failing' || nowMs - Date.parse(lastFailure?.time ?? '') < FAILURE_AGE_MS_MAX,
  )
  const which = count === 1 ? 'The target' : `${urls.length} of ${count} targets`
  const reason = failing[0]?.lastFailure?.reason ?? 'the health check fails'
  return {
    code: 'TARGET_FAILING',
    severity: urls.length === count && isCurrent ? 'error' : 'warning',
    subject,
    message: `${which} of ${formatKey(subject)} ${urls.length === 1 ? 'is' : 'are'} failing: ${reason}, at ${listSome(urls)}`,
    remedy:
      'Repair the target, or correct its URL. The next successful request or health check clears this.',
    related: urls,
    since: failing.flatMap(({ failingSince }) => failingSince ?? []).toSorted()[0],
  }
}

/** The definition that contains an upstream: `Api/petstore` for `Api/petstore /pets`. */
function findOwner(upstream: string): string {
  const { kind, name } = splitKey(upstream)
  return `${kind}/${name}`
}

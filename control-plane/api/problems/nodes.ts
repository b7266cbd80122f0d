import type { Alarm } from '#shared/base/alarms.ts'
import { listLacking, listUsedPlugins } from '#shared/definitions/plugin-uses.ts'
import { sliced } from '#shared/process/slices.ts'
import { counted, listSome } from '#shared/text/phrases.ts'
import { formatKey, type Check, type Finding, type Installation } from './check.ts'

const ALARM_REMEDIES: Readonly<Record<string, string>> = {
  disk: 'Free some space in its data directory, or enlarge the volume.',
  join: 'See "If the nodes form separate clusters" in docs/operate/high-availability.md.',
  certificate: 'Synchronize the clocks, and check that its token is still valid.',
  connection: 'Start the gateway again, or remove it with `raftway gateway forget`.',
}

/** The checks of the control plane. */
export const NODE_CHECKS: readonly Check[] = [
  checkQuorum,
  checkMembers,
  checkVersions,
  checkPlugins,
]

/** Reports an alarm of a node or a gateway. */
export function reportAlarm(subject: string, { name, reason, since }: Alarm): Finding {
  const state = name === 'connection' ? 'is not connected' : `has the alarm ${name}`
  return {
    code: 'ALARM',
    severity: 'error',
    subject,
    message: `${formatKey(subject)} ${state}: ${reason}`,
    remedy: ALARM_REMEDIES[name] ?? `See ${name} under "Alarms" in docs/operate/monitoring.md.`,
    related: [name],
    since,
  }
}

function* checkQuorum({ api, members }: Installation): Generator<Finding> {
  const voters = members.filter(({ role }) => role === 'voter')
  if (api.plane.status().leader === null) {
    const up = voters.filter(({ healthy, disk }) => healthy && disk !== 'none').length
    yield {
      code: 'NO_LEADER',
      severity: 'error',
      subject: 'Cluster',
      message: `The cluster has no leader: ${up} of ${counted(voters.length, 'voter')} can vote, so nothing can be written. Gateways keep serving.`,
      remedy:
        'Start the nodes that are down. If a majority is permanently lost, run `raftway server recover` on a survivor.',
      related: ['quorum'],
    }
  } else if (voters.length < 3) {
    yield {
      code: 'NO_REDUNDANCY',
      severity: 'warning',
      subject: 'Cluster',
      message: `The cluster has ${counted(voters.length, 'voter')}, so it does not tolerate the loss of a node.`,
      remedy: 'Run three nodes: see docs/operate/high-availability.md.',
    }
  } else if (voters.length % 2 === 0) {
    yield {
      code: 'EVEN_VOTERS',
      severity: 'warning',
      subject: 'Cluster',
      message: `${voters.length} voters tolerate no more failures than ${voters.length - 1}.`,
      remedy: 'Add or remove one node.',
    }
  }
}

function* checkMembers({ members }: Installation): Generator<Finding> {
  const needsTokens = members.some(({ auth }) => auth === 'on')
  for (const { name, healthy, sameConfig, auth, alarms } of members) {
    const node = { severity: 'error', subject: `Node/${name}` } as const
    if (!healthy) {
      const remedy = `Start it again. If its machine is lost, run \`raftway cluster remove ${name}\`, and add a new node.`
      const message = `Node ${name} is down.`
      yield { code: 'NODE_DOWN', ...node, message, remedy, related: ['quorum'] }
    }
    if (sameConfig === false) {
      const message = `Node ${name} has another config at the same revision.`
      const remedy =
        'Remove the node that differs from the majority, and add it again with an empty data directory.'
      yield { code: 'CONFIG_DIFFERS', ...node, message, remedy }
    }
    if (needsTokens && auth === 'off') {
      const message = `Node ${name} requires no token, but others do.`
      yield { code: 'NODE_OPEN', ...node, message, remedy: 'Start it with --auth on.' }
    }
    for (const alarm of alarms) yield reportAlarm(node.subject, alarm)
  }
}

function* checkVersions({ members, gateways }: Installation): Generator<Finding> {
  const running = [...members, ...gateways.filter(({ connected }) => connected)]
  const byVersion = Map.groupBy(running, ({ version }) => version)
  byVersion.delete(null)
  if (byVersion.size < 2) return
  const parts = [...byVersion].map(
    ([version, all]) => `${version} on ${listSome(all.map(({ name }) => name))}`,
  )
  yield {
    code: 'VERSIONS_DIFFER',
    severity: 'warning',
    subject: 'Cluster',
    message: `Versions differ: ${parts.join('; ')}.`,
    remedy: 'Finish the upgrade: first the nodes, one at a time, then the gateways.',
  }
}

/** Reports nodes that lack a custom plugin. Gateways report that themselves, as a quarantine. */
async function* checkPlugins(installation: Installation): AsyncGenerator<Finding> {
  const { members, gateways, definitions } = installation
  const known = new Set([...members, ...gateways].flatMap(({ plugins = [] }) => plugins))
  const missing = [...known].filter((plugin) => listLacking(members, plugin).length > 0)
  if (missing.length === 0) return
  const used = new Set<string>()
  for await (const each of sliced(definitions))
    for (const plugin of listUsedPlugins(each)) used.add(plugin)
  for (const plugin of missing) {
    const names = listLacking(members, plugin).toSorted().join(', ')
    const state = used.has(plugin) ? 'is in use, but' : 'cannot be used, because it'
    yield {
      code: 'PLUGIN_MISSING',
      severity: used.has(plugin) ? 'error' : 'warning',
      subject: 'Cluster',
      message: `The plugin "${plugin}" ${state} is missing on ${names}.`,
      remedy: `Restart ${names} with it in the folder of --plugins.`,
    }
  }
}

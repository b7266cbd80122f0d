import { randomUUID } from 'node:crypto'
import { CONFIRMATION, type ConsumerRevocation, type Difference } from '#shared/api/confirmation.ts'
import type { ResponseOf } from '#shared/api/contract.ts'
import { definitionKey } from '#shared/definitions/changes.ts'
import { consumerSpecSchema, type ConsumerSpec } from '#shared/definitions/consumers/consumer.ts'
import { parseKind, writerOf, type Definition } from '#shared/definitions/kinds.ts'
import { openSecret } from '#shared/definitions/secrets/seal.ts'
import { isSealed } from '#shared/definitions/secrets/secret-values.ts'
import { RaftwayError } from '#shared/base/errors.ts'
import { DEFAULT_GROUP, hasGroup } from '#shared/base/groups.ts'
import { sliced } from '#shared/process/slices.ts'
import {
  COMPARISON_MS_MAX,
  type ComparisonReport,
  type ReportedDifference,
} from '#shared/protocols/comparison-protocol.ts'
import { findRestrictions, restrict } from '../../access/lost-revocations.ts'
import type { RequestedOperation, GatewayStatus } from '../../ports.ts'
import { leaderCall, localCall, type Call } from '../calls.ts'
import type { ApiContext } from '../context.ts'
import { editConsumer } from '../definitions/consumer-credentials.ts'
import { manyWritten, writeCall } from '../write.ts'
import { namedGateway } from './gateways.ts'

/** Revisions of a Consumer that are searched for the version of the backup. */
const VERSIONS_SEARCHED_MAX = 1_000

type Comparison = ResponseOf<typeof CONFIRMATION.compareGateway>
type Consumer = Extract<Definition, { kind: 'Consumer' }>

/**
 * Calls for gateways that wait for a confirmation. The request for a comparison and its report meet on the leader, whichever nodes the
 * operator and the gateway use. A report changes nothing: it is only a proposal to the operator.
 */
export const CONFIRMATION_CALLS: readonly Call[] = [
  leaderCall(CONFIRMATION.compareGateway, async ({ api, params, query }) => {
    const gateway = connectedGateway(api, params.name)
    const isRestored = api.plane.state.ancestors.length > 0
    if (gateway.report !== null && gateway.report.otherCluster === undefined)
      return { isRestored, differences: [], revocations: [], next: null }
    const report = await requestComparison(api, gateway.name, query.after)
    return { isRestored, ...(await review(api, gateway, report)), next: report.next }
  }),
  leaderCall(CONFIRMATION.reportDifferences, ({ api, params }, report) => {
    api.comparisons.get(`${params.name} ${report.ask}`)?.(report)
    return {}
  }),
  writeCall(CONFIRMATION.repeatRevocations, ({ api }, { revocations }) => {
    const byConsumer = Map.groupBy(revocations, ({ consumer }) => consumer)
    const operations = Array.from(byConsumer, ([name, own]) => revokingOperation(api, name, own))
    return {
      action: { type: 'operations', operations },
      message: 'revocations repeated after a restore',
      buildResponse: manyWritten,
    }
  }),
  localCall(CONFIRMATION.confirmGateway, async ({ api, params }) => {
    const { name } = connectedGateway(api, params.name)
    await api.gateways.relay({ gateway: name, line: { type: 'confirmed' } })
    return { name }
  }),
]

/** Throws GATEWAY_NOT_FOUND or GATEWAY_NOT_CONNECTED. */
function connectedGateway(api: ApiContext, name: string): GatewayStatus {
  const gateway = namedGateway(api, name)
  if (gateway.connected) return gateway
  const detail = `${name} is not connected to any node: confirm it when it has reconnected.`
  throw new RaftwayError('GATEWAY_NOT_CONNECTED', detail)
}

/** Rejects with GATEWAY_NOT_CONNECTED if the gateway does not respond. */
async function requestComparison(
  { clock, comparisons, gateways }: ApiContext,
  gateway: string,
  after: string,
): Promise<ComparisonReport> {
  const ask = randomUUID()
  const { promise, resolve } = Promise.withResolvers<ComparisonReport | null>()
  comparisons.set(`${gateway} ${ask}`, resolve)
  const cancel = clock.after(COMPARISON_MS_MAX, () => resolve(null))
  await gateways.relay({ gateway, line: { type: 'compare', ask, after } })
  const report = await promise
  cancel()
  comparisons.delete(`${gateway} ${ask}`)
  if (report !== null) return report
  const detail = `${gateway} has not reported its differences in time: check its log, and try again.`
  throw new RaftwayError('GATEWAY_NOT_CONNECTED', detail)
}

/** Checks a report against the cluster's own state. A definition outside the gateway's group counts as one that does not exist. */
async function review(
  api: ApiContext,
  { group = DEFAULT_GROUP }: GatewayStatus,
  { served, differences: reported }: ComparisonReport,
): Promise<Pick<Comparison, 'differences' | 'revocations'>> {
  const { state } = api.plane
  const { groups: feeds } = api.hub
  const ancestor = state.ancestors.find(({ clusterId }) => clusterId === served.clusterId)
  const backupRevision = (ancestor ?? state.ancestors.at(-1))?.revision ?? 0
  // An older config lacks credentials that were never revoked.
  const isAhead = served.revision > backupRevision
  const differences: Difference[] = []
  const revocations: Comparison['revocations'][number][] = []
  await feeds.settled()
  for await (const each of sliced(reported)) {
    const { name, isServed } = each
    const kind = parseKind(each.kind)
    if (kind === null || writerOf(kind) !== null) continue
    const found = state.get(kind, name)
    const groups =
      found?.kind === 'Consumer'
        ? feeds.index.groupsOfConsumer(found)
        : feeds.index.groupsOf(definitionKey(kind, name))
    if (found === undefined || !hasGroup(groups, group)) {
      if (isServed) differences.push({ effect: 'lost', kind, name })
      continue
    }
    const fromBackup = isServed ? 'reverted' : 'revived'
    differences.push({
      effect: found.revision > backupRevision ? 'updated' : fromBackup,
      kind,
      name,
    })
    if (found.kind !== 'Consumer' || !isAhead) continue
    for (const revocation of await findRevocations(api, found, each, backupRevision))
      revocations.push({ ...revocation, groups })
  }
  return { differences, revocations }
}

async function findRevocations(
  api: ApiContext,
  consumer: Consumer,
  { isServed, spec }: ReportedDifference,
  backupRevision: number,
): Promise<readonly ConsumerRevocation[]> {
  const { name, revision, createdRevision } = consumer
  const served = isServed ? consumerSpecSchema.safeParse(spec).data : null
  if (served === undefined || createdRevision > backupRevision) return []
  const history =
    revision > backupRevision
      ? await api.plane.state.readHistory({ kind: 'Consumer', name, limit: VERSIONS_SEARCHED_MAX })
      : []
  // If the history is incomplete, the oldest known version is used. Then too much is proposed, never too little.
  const oldest = history
    .at(-1)
    ?.changes.find((each) => each.kind === 'Consumer' && each.name === name)?.before
  const open = (version: ConsumerSpec) => withOpenSecrets(api, name, version)
  const restrictions = findRestrictions({
    backup: open(oldest?.kind === 'Consumer' ? oldest.spec : consumer.spec),
    served: served && open(served),
    current: open(consumer.spec),
  })
  return restrictions.map((each) => ({ consumer: name, revision, ...each }))
}

/** The same secret has another sealed text after a rotation of the seal key, or at another position. */
function withOpenSecrets({ sealKeys }: ApiContext, name: string, spec: ConsumerSpec): ConsumerSpec {
  const hmac = spec.credentials?.hmac?.map((each, at) => {
    const place = { kind: 'Consumer', name, path: `spec.credentials.hmac.${at}.secret` } as const
    const opened = isSealed(each.secret) ? openSecret(sealKeys, place, each.secret.sealed) : null
    return opened?.ok === true ? { ...each, secret: opened.value } : each
  })
  return hmac === undefined ? spec : { ...spec, credentials: { ...spec.credentials, hmac } }
}

/** The write fails if the Consumer has changed since the comparison, because a name may refer to a new credential by now. */
function revokingOperation(
  api: ApiContext,
  name: string,
  revocations: readonly ConsumerRevocation[],
): RequestedOperation {
  const current = api.plane.state.get('Consumer', name)
  const definition = editConsumer(
    api,
    { name, current },
    {
      change: (spec) => restrict(withOpenSecrets(api, name, spec), revocations),
    },
  )
  const ifRevision = revocations.reduce((least, each) => Math.min(least, each.revision), Infinity)
  return { op: 'put', definition, ifRevision }
}

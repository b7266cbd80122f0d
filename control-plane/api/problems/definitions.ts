import type { CertificateStatus } from '#shared/api/certificates.ts'
import { BoundedMap } from '#shared/base/bounded-map.ts'
import { definitionKey } from '#shared/definitions/changes.ts'
import { type Definition, isOwnedByTeams, kindNames } from '#shared/definitions/kinds.ts'
import { getOrCreate } from '#shared/base/get-or-create.ts'
import { sliced } from '#shared/process/slices.ts'
import { describeLending, LENDING_REMEDY } from '#shared/routing/lent-credentials.ts'
import { findWithoutGateway, listRunningGroups, type Unserved } from '#shared/routing/unserved.ts'
import { counted, listSome } from '#shared/text/phrases.ts'
import type { ApiContext } from '../context.ts'
import { listCertificates, listSecrets } from '../definitions/certificate-status.ts'
import { seenBy, type Sees } from '../definitions/shown.ts'
import type { RequestHead } from '../request-head.ts'
import { formatKey, RELATED_MAX, type Check, type Finding, type Installation } from './check.ts'
import { findRolloutRule } from '../../admission/rollout-rule.ts'
import { toTeamConfig } from '../../base/team-config.ts'
import { findBlocking } from '#shared/routing/teams/violations.ts'
import { describeViolation } from '#shared/routing/teams/served-version.ts'

const DAY_MS = 86_400_000
const TOKEN_EXPIRING_MS = 14 * DAY_MS
/** From this many gateways on, a fleet should require rollouts. */
const RULE_GATEWAYS_MIN = 10
const HALTED_SHOWN_MS = 3_600_000

/** Beyond this many definitions, a scan is reused after a write: for a millisecond per further definition, up to REUSE_MS_MAX. */
const ALWAYS_SCANNED_MAX = 1_000
const REUSE_MS_MAX = 300_000
/** Scans that a node keeps, one for each set of rights. */
const SCANS_MAX = 8

/** What follows from the definitions alone. `count` includes the Consumers. */
type Scan = Pick<Installation, 'definitions'> & {
  readonly findings: readonly Finding[]
  readonly count: number
}
type KeptScan = { readonly revision: number; readonly atMs: number; readonly scan: Promise<Scan> }

const SCANS = new WeakMap<ApiContext, BoundedMap<string, KeptScan>>()

/** The checks of definitions that depend on the time or on the gateways. */
export const DEFINITION_CHECKS: readonly Check[] = [
  checkCertificates,
  checkSecrets,
  checkServed,
  checkTokens,
  checkRollouts,
  checkRolloutRule,
]

/** Reads the definitions that the caller may see. The console asks every few seconds, and there may be a million, so this is cached. */
export async function scanDefinitions(api: ApiContext, request: RequestHead): Promise<Scan> {
  const { role, kinds, team } = api.authenticator.admitted(request).caller
  const rights = JSON.stringify([role, kinds, team])
  const scans = SCANS.get(api) ?? new BoundedMap<string, KeptScan>(SCANS_MAX)
  SCANS.set(api, scans)
  const { revision } = api.plane.state
  const kept = scans.get(rights)
  if (kept !== undefined) {
    const reuseMs = Math.min((await kept.scan).count - ALWAYS_SCANNED_MAX, REUSE_MS_MAX)
    if (kept.revision === revision || api.clock.monotonic() - kept.atMs < reuseMs) return kept.scan
  }
  const scan = runScan(api, seenBy(api, request))
  scans.set(rights, { revision, atMs: api.clock.monotonic(), scan })
  forgetLater(scans, rights, revision)
  return scan
}

/** Frees the memory when nobody asks any more. */
function forgetLater(scans: BoundedMap<string, KeptScan>, rights: string, revision: number): void {
  const forget = () => scans.get(rights)?.revision === revision && scans.delete(rights)
  setTimeout(forget, REUSE_MS_MAX).unref()
}

/** Reports a definition that clients cannot reach. */
export function reportUnserved({ subject, problem, remedy }: Unserved): Finding {
  const texts = { message: `${problem}.`, remedy: `${remedy}.` }
  return { code: 'NOT_SERVED', severity: 'warning', subject, ...texts }
}

async function runScan({ plane: { state } }: ApiContext, sees: Sees): Promise<Scan> {
  const config = new Map<string, Definition>()
  for (const kind of ['Defaults', 'Api', 'Upstream', 'Listener', 'Stream'] as const) {
    for await (const each of sliced(state.view(kind)))
      if (sees(each)) config.set(definitionKey(kind, each.name), each)
  }
  const findings = await findTeamProblems(state, sees)
  for await (const [subject, definition] of sliced(config)) {
    const lending = describeLending(definition, config)
    if (lending === null) continue
    const texts = { message: `${lending}.`, remedy: `${LENDING_REMEDY}.` }
    findings.push({ code: 'CREDENTIAL_LENT', severity: 'warning', subject, ...texts })
  }
  let count = config.size
  const withoutPlan = new Map<string, string[]>()
  for await (const each of sliced(state.view('Consumer'))) {
    count += 1
    for (const plan of each.kind === 'Consumer' && sees(each) ? (each.spec.plans ?? []) : [])
      if (state.get('Plan', plan) === undefined)
        getOrCreate(withoutPlan, plan, () => []).push(each.name)
  }
  for (const [plan, consumers] of withoutPlan) {
    findings.push({
      code: 'PLAN_MISSING',
      severity: 'warning',
      subject: `Plan/${plan}`,
      message: `The Plan ${plan} does not exist, but Consumers have it: ${listSome(consumers)}.`,
      remedy: 'Create the Plan, or give them another one.',
      related: consumers.slice(0, RELATED_MAX).map((name) => `Consumer/${name}`),
    })
  }
  return { definitions: [...config.values()], findings, count }
}

/** Reports what has stopped working because a definition is no longer shared, or a Team was narrowed. */
async function findTeamProblems(
  state: ApiContext['plane']['state'],
  sees: Sees,
): Promise<Finding[]> {
  const config = toTeamConfig(state)
  const findings: Finding[] = []
  for (const kind of kindNames().filter((each) => each !== 'Consumer' && isOwnedByTeams(each))) {
    for await (const each of sliced(state.view(kind))) {
      const mayViolate = !config.teams.isEmpty || each.team !== undefined
      const [violation] = mayViolate && sees(each) ? findBlocking(each, config) : []
      if (violation === undefined) continue
      const subject = definitionKey(kind, each.name)
      const effect = kind === 'Api' ? 'has routes that respond with 503' : 'is not fully in use'
      const message = `${formatKey(subject)} ${effect}: ${describeViolation(violation)}.`
      const remedy = 'Change the definition, its Team, or `sharedWith` of what it refers to.'
      findings.push({ code: 'NOT_ALLOWED_FOR_TEAM', severity: 'error', subject, message, remedy })
    }
  }
  return findings
}

function* checkServed({ definitions, gateways }: Installation): Generator<Finding> {
  const groups = listRunningGroups(gateways)
  for (const definition of definitions)
    yield* findWithoutGateway(definition, groups).map(reportUnserved)
}

async function* checkCertificates({ api, request }: Installation): AsyncGenerator<Finding> {
  for (const certificate of await listCertificates(api, seenBy(api, request))) {
    const { name, source, error } = certificate
    const subject = `Certificate/${name}`
    const remedy =
      source === undefined
        ? 'Apply a new certificate.'
        : `Check its source (${source}). See \`raftway get certificates\`.`
    const found = describeValidity(certificate, api.clock.now())
    if (found !== null) {
      const [code, severity, text] = found
      yield { code, severity, subject, message: `Certificate ${name} ${text}.`, remedy }
    }
    if (error !== undefined) yield reportSource(subject, error)
  }
}

function describeValidity(
  { state, validFrom, validTo = '' }: CertificateStatus,
  nowMs: number,
): readonly [code: string, severity: Finding['severity'], text: string] | null {
  if (state === 'valid') return null
  if (state === 'pending')
    return ['CERTIFICATE_PENDING', 'warning', 'has not been issued for all its hosts']
  if (state === 'not yet valid')
    return ['CERTIFICATE_INVALID', 'error', `is not valid yet: its lifetime begins at ${validFrom}`]
  if (state === 'expired')
    return ['CERTIFICATE_INVALID', 'error', `has expired: it was valid until ${validTo}`]
  const days = Math.round((Date.parse(validTo) - nowMs) / DAY_MS)
  const when = days === 0 ? 'within hours' : `in ${counted(days, 'day')}`
  return ['CERTIFICATE_EXPIRING', 'warning', `expires ${when}: it is valid until ${validTo}`]
}

async function* checkSecrets({ api, request }: Installation): AsyncGenerator<Finding> {
  for (const { name, error } of await listSecrets(api, seenBy(api, request)))
    if (error !== undefined) yield reportSource(`Secret/${name}`, error)
}

function reportSource(subject: string, error: NonNullable<CertificateStatus['error']>): Finding {
  return {
    code: 'SOURCE_FAILING',
    severity: 'error',
    subject,
    message: `${formatKey(subject)} has not been updated since ${error.since}: ${error.message}`,
    remedy: 'Repair the source. The last contents stay in use until then.',
    related: [error.message],
  }
}

async function* checkTokens({ api, request }: Installation): AsyncGenerator<Finding> {
  const sees = seenBy(api, request)
  for await (const token of sliced(api.plane.state.view('Token'))) {
    // Tokens of nodes are used once, so they are short-lived on purpose.
    if (token.kind !== 'Token' || token.spec.role === 'node' || !sees(token)) continue
    const { role, expiresAt } = token.spec
    const leftMs = expiresAt === undefined ? Infinity : Date.parse(expiresAt) - api.clock.now()
    if (leftMs < 0 || leftMs > TOKEN_EXPIRING_MS) continue
    yield {
      code: 'TOKEN_EXPIRING',
      severity: 'warning',
      subject: `Token/${token.name}`,
      message: `The ${role} token ${token.name} expires at ${expiresAt}.`,
      remedy: 'If it is still needed, replace it: `raftway token create`.',
    }
  }
}

/** Reports the latest rollout while it runs, or if it was halted within the last hour. */
function* checkRollouts({ api, request }: Installation): Generator<Finding> {
  const [latest] = [...api.plane.state.view('Rollout')]
    .filter(seenBy(api, request))
    .toSorted((a, b) => b.createdRevision - a.createdRevision)
  if (latest?.kind !== 'Rollout') return
  const { name, spec } = latest
  const common = { subject: `Rollout/${name}`, remedy: `See \`raftway rollout status ${name}\`.` }
  if (spec.state === 'running') {
    const message = `Rollout ${name} is in progress, at step ${spec.step} of ${spec.steps.length}.`
    yield { code: 'ROLLOUT_RUNNING', severity: 'info', ...common, message }
  } else if (spec.state === 'halted' && api.clock.now() - spec.startedAtMs < HALTED_SHOWN_MS) {
    const message = `Rollout ${name} was halted: ${spec.reason}`
    yield { code: 'ROLLOUT_HALTED', severity: 'warning', ...common, message }
  }
}

function* checkRolloutRule({ api, request, gateways }: Installation): Generator<Finding> {
  const count = gateways.filter(({ connected }) => connected).length
  if (count < RULE_GATEWAYS_MIN || findRolloutRule(api.plane.state) !== undefined) return
  if (!seenBy(api, request)({ kind: 'Defaults' })) return
  yield {
    code: 'NO_ROLLOUT_RULE',
    severity: 'warning',
    subject: 'Defaults/default',
    message: `A wrong change can reach all ${count} gateways at once.`,
    remedy: 'Require steps in Defaults, such as `rollout: { steps: [10, 50], bake: 30s }`.',
  }
}

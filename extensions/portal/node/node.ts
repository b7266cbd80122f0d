import { isIP } from 'node:net'
import { Counter, type Registry } from 'prom-client'
import { leaderCall, localCall, type IncomingCall, type Call } from '#control-plane/api/calls.ts'
import type { ApiContext } from '#control-plane/api/context.ts'
import { findShown, seenBy } from '#control-plane/api/definitions/shown.ts'
import type { NodeHost } from '#control-plane/api/extensions.ts'
import type { Finding, Installation } from '#control-plane/api/problems/check.ts'
import { writeCall, type WriteIntent } from '#control-plane/api/write.ts'
import { assert } from '#shared/base/assert.ts'
import type { ResponseOf } from '#shared/api/contract.ts'
import { definitionKey } from '#shared/definitions/changes.ts'
import { RaftwayError } from '#shared/base/errors.ts'
import { DEFAULT_GROUP } from '#shared/base/groups.ts'
import { counted, listSome } from '#shared/text/phrases.ts'
import { isUsableBy, teamOf } from '#shared/definitions/ownership.ts'
import { PORTAL, PORTAL_REQUESTS_MAX } from '../contracts.ts'
import { listOffers } from '../settings.ts'
import { emailOf, METADATA, withDecision, withoutPortalGroups } from './account.ts'
import { SIGN_UP_RULE } from './admission.ts'
import { deriveEvents } from './events.ts'
import { Mailer, renderMail } from './mail.ts'
import { noticeQuota, reviewAccounts } from './notices.ts'
import {
  developersIn,
  findPortal,
  isDeveloper,
  PENDING_LABEL,
  PORTAL_LABEL,
  portalId,
  Refusal,
  type Consumer,
} from './portals.ts'
import { loadRenames, findDeveloperPortal } from './renames.ts'
import { Visits } from './visits.ts'
import { reviewPublications } from './warnings.ts'
import { buildEdit } from './writes.ts'

/** A new leader reviews the accounts at once, and then at this interval. */
const REVIEW_MS = 3_600_000

type Service = { readonly mailer: Mailer; readonly visits: Visits }

const SERVICES = new WeakMap<ApiContext, Service>()

/** The admin calls of this extension. */
export const calls: readonly Call[] = [
  leaderCall(PORTAL.visitPortal, async ({ api, request }, { api: name, client, action }) => {
    const { group = DEFAULT_GROUP } = api.authenticator.admitted(request).caller
    await api.hub.groups.settled()
    const portal = api.hub.groups.receives(group, definitionKey('Api', name))
      ? findPortal(api.plane.state, name)
      : null
    if (portal === null)
      throw new RaftwayError(
        'FORBIDDEN',
        `The group of this gateway does not serve a portal in an API ${name}.`,
      )
    // The history shows it, so a gateway must not be able to put other text there.
    const address = isIP(client) === 0 ? 'unknown' : client
    try {
      return await serviceOf(api).visits.handle(portal, address, action)
    } catch (error) {
      if (!(error instanceof Refusal)) throw error
      return { type: 'refused', status: error.status, message: error.message } as const
    }
  }),
  localCall(PORTAL.listPortalRequests, async ({ api, request }) => {
    const items = await listRequests({ api, request })
    return { items: items.slice(0, PORTAL_REQUESTS_MAX), count: items.length }
  }),
  writeCall(PORTAL.approvePortalRequest, (call, { plan }) => decideRequest(call, 'approved', plan)),
  writeCall(PORTAL.rejectPortalRequest, (call, { plan }) => decideRequest(call, 'rejected', plan)),
]

/** Registers the metrics of this extension. */
export function addMetrics(registers: Registry[], api: ApiContext | null): void {
  const counter = new Counter({
    name: 'raftway_portal_mails_total',
    help: 'Attempts of this node to send a mail of a portal. `rejected`: the mail server refuses the recipient.',
    labelNames: ['result'],
    registers,
    collect() {
      counter.reset()
      for (const [result, count] of Object.entries(
        api === null ? {} : serviceOf(api).mailer.counts,
      ))
        counter.inc({ result }, count)
    },
  })
}

/** What portals add to a node. */
export function start({ api, services, guard, repeatAsLeader }: NodeHost): Disposable {
  const mailer = new Mailer(api, guard)
  const visits = new Visits(api, mailer, guard)
  SERVICES.set(api, { mailer, visits })
  services.provide('revisionEvents', deriveEvents)
  services.provide('problemCheck', checkRequests)
  services.provide('admissionRule', SIGN_UP_RULE)
  services.provide('admissionRule', { warn: reviewPublications })
  let reviewedAtMs = -Infinity
  repeatAsLeader('review of portal accounts', 1_000, async () => {
    const nowMs = api.clock.monotonic()
    if (nowMs - reviewedAtMs < Math.min(REVIEW_MS, api.plane.node.ledForMs)) return
    await reviewAccounts(api, mailer, visits.signUps)
    reviewedAtMs = nowMs
  })
  const stop = api.plane.onUsageGrown((steps) =>
    steps.forEach((step) => noticeQuota(api, mailer, step)),
  )
  return {
    [Symbol.dispose]() {
      stop()
      mailer.close()
    },
  }
}

function serviceOf(api: ApiContext): Service {
  const service = SERVICES.get(api)
  assert(service !== undefined, 'extensions start before the API listens')
  return service
}

function toRequest(consumer: Consumer, renames: ReadonlyMap<string, string>) {
  const {
    name,
    labels = {},
    spec: { metadata = {} },
  } = consumer
  const portal = labels[PORTAL_LABEL] ?? ''
  return {
    consumer: name,
    portal: renames.get(portalId(teamOf(consumer), portal)) ?? portal,
    email: emailOf(consumer),
    plan: labels[PENDING_LABEL] ?? '',
    note: metadata[METADATA.note] ?? '',
    requestedAt: new Date(Date.parse(metadata[METADATA.requestedAt] ?? '') || 0).toISOString(),
  }
}

/** `expected` is the Plan that the operator saw in the queue. */
async function decideRequest(
  {
    api,
    request,
    params: { name },
    query,
  }: Omit<IncomingCall<typeof PORTAL.approvePortalRequest>, 'contract'>,
  decision: 'approved' | 'rejected',
  expected: string | undefined,
): Promise<WriteIntent<ResponseOf<typeof PORTAL.approvePortalRequest>>> {
  await loadRenames(api.plane.state)
  const consumer = findShown(api, request, { kind: 'Consumer', name })
  /** Stays null if the call repeats an earlier one. */
  let decided: string | null = null
  const action = buildEdit(name, `portal-${decision}`, (current) => {
    const plan = current?.labels?.[PENDING_LABEL]
    if (!isDeveloper(current) || plan === undefined)
      throw new RaftwayError(
        'DEFINITION_NOT_FOUND',
        `The Consumer ${name} is not waiting for approval.`,
      )
    if (plan !== (expected ?? plan))
      throw new RaftwayError(
        'REVISION_CONFLICT',
        `The Consumer ${name} now requests the Plan ${plan}, not ${expected}.`,
      )
    const found = api.plane.state.get('Plan', plan)
    if (decision === 'approved' && !(found && isUsableBy(found, teamOf(current))))
      throw new RaftwayError(
        'DEFINITION_NOT_FOUND',
        `The Plan ${plan} does not exist, or is not shared with the team of the Consumer. Create it, or reject the request.`,
      )
    decided = plan
    if (decision === 'rejected') return withDecision(current, null)
    return withDecision(
      withoutPortalGroups(findDeveloperPortal(api.plane.state, current), current),
      plan,
    )
  })
  return {
    action,
    message: `request for a Plan ${decision}`,
    hiddenPath: 'operations.0',
    buildResponse({ revision }) {
      const portal = findDeveloperPortal(api.plane.state, consumer)
      if (portal !== null && decided !== null && !query.dryRun) {
        const plan =
          listOffers(portal.options).find((each) => each.name === decided)?.title ?? decided
        serviceOf(api).mailer.queue(renderMail(portal, emailOf(consumer), decision, { plan }))
      }
      return { status: 200, revision, body: { kind: 'Consumer', name, revision } }
    },
  }
}

/** The developers who wait for approval, oldest first. */
async function listRequests({ api, request }: Pick<IncomingCall, 'api' | 'request'>) {
  const sees = seenBy(api, request)
  const items = []
  const renames = await loadRenames(api.plane.state)
  for await (const each of developersIn(api.plane.state))
    if (each.labels?.[PENDING_LABEL] && sees(each)) items.push(toRequest(each, renames))
  return items.sort((a, b) => (a.requestedAt < b.requestedAt ? -1 : 1))
}

async function* checkRequests(installation: Installation): AsyncGenerator<Finding> {
  const emails = (await listRequests(installation)).map(({ email }) => email)
  if (emails.length === 0) return
  yield {
    code: 'APPROVAL_PENDING',
    severity: 'info',
    subject: 'Cluster',
    message: `${counted(emails.length, 'developer')} ${emails.length === 1 ? 'is' : 'are'} waiting for approval: ${listSome(emails)}`,
    remedy: 'Approve or reject each request.',
  }
}

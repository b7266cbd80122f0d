import { hash } from 'node:crypto'
import { z } from 'zod'
import { resolveAuthorization } from '#control-plane/base/secret-values.ts'
import { definitionKey } from '#shared/definitions/changes.ts'
import type { Challenge } from './challenge.ts'
import { describeError } from '#shared/base/errors.ts'
import { ALL_GROUPS, DEFAULT_GROUP, groupsText, hasGroup } from '#shared/base/groups.ts'
import { httpRequest } from '#shared/net/http-client.ts'
import { AcmeError, AUTHORIZATION, problemText, type AcmeClient } from './client.ts'
import { poll, type Attempt } from './attempt.ts'
import type { PendingOrder } from './kinds.ts'
import { createKey, createProof, toServerName } from './x509.ts'
import { teamOf } from '#shared/definitions/ownership.ts'

/** How long one attempt waits for gateways. */
const GATEWAYS_WAIT_MS = 5_000
/** A gateway that has been disconnected for longer does not delay validation. @limit Certificates */
const GATEWAY_ABSENT_MS_MAX = 5 * 60_000
/** How long an order waits for gateways that lack its challenge, if another gateway has it. @limit Certificates */
const CHALLENGE_DELAY_MS_MAX = 5 * 60_000
/** The same for a Certificate of all groups, which every team's sidecars can delay. @limit Certificates */
const CHALLENGE_DELAY_ALL_GROUPS_MS_MAX = 10_000
/** Some authorities report a failed validation but keep it pending. It is repeated this often. */
const VALIDATIONS_MAX = 3
const WEBHOOK_MS_MAX = 60_000

/** A challenge that the authority has offered for a pending authorization. */
export type Offer = {
  readonly authorizationUrl: string
  readonly url: string
  readonly host: string
  readonly token: string
  readonly keyAuthorization: string
}

/** The type of challenge that a Certificate uses. */
export function challengeTypeOf({ issuance: { acme } }: Attempt): string {
  return acme.challenge ?? (acme.dns === undefined ? 'http-01' : 'dns-01')
}

/** Reads the authorizations of an order, and returns the challenges of those that are not valid yet. Rejects with AcmeError. */
export async function readOffers(
  attempt: Attempt,
  client: AcmeClient,
  urls: readonly string[],
): Promise<readonly Offer[]> {
  const wanted = challengeTypeOf(attempt)
  const offers: Offer[] = []
  for (const authorizationUrl of urls) {
    const { body } = await client.post(authorizationUrl, null, AUTHORIZATION)
    if (body.status === 'valid') continue
    if (body.status !== 'pending') throw toRefusal([body])
    const host = body.identifier.value
    // The DNS webhook must not be asked for other names, whatever the authority says.
    if (!attempt.issuance.hosts.some((each) => each === host || each === `*.${host}`))
      throw new AcmeError('the authority asks to validate a host that was not ordered')
    const { url, token } = body.challenges.find(({ type }) => type === wanted) ?? {}
    if (url === undefined || token === undefined)
      throw new AcmeError(
        `the authority does not offer ${wanted} for ${host}: choose another \`acme.challenge\``,
      )
    offers.push({
      authorizationUrl,
      url,
      host,
      token,
      keyAuthorization: client.keyAuthorization(token),
    })
  }
  return offers
}

/** What gateways must present for these offers. Keeps the committed challenges if they include all of them. */
export async function challengesFor(
  attempt: Attempt,
  offers: readonly Offer[],
): Promise<readonly Challenge[]> {
  const { issuance, api } = attempt
  const type = challengeTypeOf(attempt)
  if (type === 'dns-01') return []
  const known = issuance.challenges
  if (offers.every(({ token }) => known.some((each) => each.token === token && each.type === type)))
    return known
  if (type === 'http-01')
    return offers.map(({ token, keyAuthorization }) => ({
      type,
      token,
      response: keyAuthorization,
    }))
  const key = await createKey()
  return Promise.all(
    offers.map(async ({ host, token, keyAuthorization }, at) => ({
      type: 'tls-alpn-01' as const,
      token,
      serverName: toServerName(host),
      certificate: await createProof(key, host, keyAuthorization, api.clock.now()),
      key: issuance.seal('Certificate', `spec.status.challenges.${at}.key`, key),
    })),
  )
}

/** The TXT records for dns-01 (RFC 8555 8.4). */
export function recordsFor(attempt: Attempt, offers: readonly Offer[]): PendingOrder['records'] {
  if (challengeTypeOf(attempt) !== 'dns-01') return []
  return offers.map(({ host, keyAuthorization }) => ({
    fqdn: `_acme-challenge.${host}.`,
    value: hash('sha256', keyAuthorization, 'base64url'),
  }))
}

/**
 * Waits until every gateway of the Certificate's groups has its current version, or some have it and the others have taken too long.
 * Returns null, or what is still missing.
 */
export async function awaitGateways(attempt: Attempt): Promise<string | null> {
  const { api, issuance, signal } = attempt
  const { name, groups, certificate } = issuance
  const { revision } = certificate
  const feeds = api.hub.groups
  await Promise.all([api.gateways.refresh(1_000), feeds.settled()])
  const { applied, behind } = await api.propagation.wait({
    revision,
    groups,
    definitions: new Set([definitionKey('Certificate', name)]),
    timeoutMs: GATEWAYS_WAIT_MS,
    isCurrent: (status) => feeds.isCurrent(status, revision),
  })
  signal.throwIfAborted()
  const late = behind.find((each) =>
    api.gateways
      .named(each.name)
      .some((status) => status.connected || status.lastReportMs < GATEWAY_ABSENT_MS_MAX),
  )
  if (late !== undefined && (applied === 0 || !hasWaitedEnough(attempt)))
    return `waiting until the gateway ${late.name} has the challenge: see \`raftway get gateways\``
  return missingGateways({ api, issuance })
}

/** The time counts once for the whole order, so gateways cannot extend it by reconnecting or by taking turns. */
function hasWaitedEnough({ api, issuance: { groups, record }, memory }: Attempt): boolean {
  const [order, nowMs] = [record.order?.url ?? '', api.clock.monotonic()]
  if (memory.delayed?.order !== order) memory.delayed = { order, sinceMs: nowMs }
  const delayMsMax = groups.includes(ALL_GROUPS)
    ? CHALLENGE_DELAY_ALL_GROUPS_MS_MAX
    : CHALLENGE_DELAY_MS_MAX
  return nowMs - memory.delayed.sinceMs >= delayMsMax
}

/** Null if a gateway could answer a challenge. Otherwise the reason. */
export function missingGateways({
  api,
  issuance: { groups },
}: Pick<Attempt, 'api' | 'issuance'>): string | null {
  const isPresent = api.gateways
    .statuses()
    .some(({ connected, group = DEFAULT_GROUP }) => connected && hasGroup(groups, group))
  return isPresent ? null : `waiting for a gateway of ${groupsText(groups)} to connect`
}

/** Calls the DNS webhook for each record, in the format of lego's `httpreq` provider. Rejects with AcmeError. */
export async function callDnsWebhook(
  { api, guard, signal, issuance }: Attempt,
  action: 'present' | 'cleanup',
  records: PendingOrder['records'],
): Promise<void> {
  const { dns } = issuance.acme
  if (dns === undefined) return
  const url = new URL(dns.url)
  url.pathname = `${url.pathname.replace(/\/$/, '')}/${action}`
  for (const record of records) {
    try {
      const authorization = resolveAuthorization(
        { ...dns, team: teamOf(issuance.certificate) },
        { state: api.plane.state, sealKeys: api.sealKeys },
      )
      const headers = {
        'content-type': 'application/json',
        ...(authorization !== null && { authorization }),
      }
      const call = { url: url.href, method: 'POST', headers, body: JSON.stringify(record) }
      const { status } = await httpRequest({ ...call, guard, signal, timeoutMs: WEBHOOK_MS_MAX })
      if (status >= 300) throw new Error(`it responded ${status}`)
    } catch (error) {
      const message = `the DNS webhook failed at /${action} for ${record.fqdn}: ${describeError(error)}`
      throw new AcmeError(message, { isTemporary: true })
    }
  }
}

/** Asks the authority to validate all offers, and waits for the results. Rejects with AcmeError. */
export async function validate(
  attempt: Attempt,
  client: AcmeClient,
  offers: readonly Offer[],
): Promise<void> {
  const start = ({ url }: Offer) =>
    client.post(url, {}, z.object({})).catch((error: unknown) => {
      // An earlier leader has started it. The authorization shows the result.
      if (!(error instanceof AcmeError) || error.type !== 'malformed') throw error
    })
  for (const offer of offers) await start(offer)
  const refused: Authorization[] = []
  for (const offer of offers) {
    let validations = 1
    await poll(attempt, `the validation of ${offer.host}`, async () => {
      // Reading the URL of a challenge would start another validation at some authorities.
      const fetched = await client.post(offer.authorizationUrl, null, AUTHORIZATION)
      const { status, challenges } = fetched.body
      if (status === 'valid') return null
      const challenge = challenges.find(({ url }) => url === offer.url)
      const hasFailed = challenge?.status === 'pending' && !!challenge.error
      if (status !== 'pending' || (hasFailed && validations++ === VALIDATIONS_MAX)) {
        refused.push(fetched.body)
        return null
      }
      if (hasFailed) await start(offer)
      return fetched.retryAtMs
    })
  }
  if (refused.length > 0) throw toRefusal(refused)
}

type Authorization = z.infer<typeof AUTHORIZATION>

/** Names all hosts, with the reason of the first. */
function toRefusal(refused: readonly Authorization[]): AcmeError {
  const hosts = refused.map(({ identifier }) => identifier.value)
  const error = refused[0]?.challenges.find((each) => each.error)?.error
  const reason = error ? problemText(error) : `its authorization is ${refused[0]?.status}`
  return new AcmeError(`the authority could not validate ${hosts.join(', ')}: ${reason}`, { hosts })
}

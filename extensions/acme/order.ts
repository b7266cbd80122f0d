// An order, in steps that any leader can repeat or continue:
//
//   account key ─► order ─► commit order, key, challenges ─► gateways ─► validate ─► finalize ─► commit certificate
//
// An order that was lost before its commit is never finalized. A committed one has one key, and an authority finalizes it once. So
// exactly one certificate is issued, wherever a leader fails.
import { isIP } from 'node:net'
import type { z } from 'zod'
import { resolveAuthorization } from '#control-plane/base/secret-values.ts'
import { pairFault } from '#shared/definitions/certificate-checks.ts'
import { describeError } from '#shared/base/errors.ts'
import { CERTIFICATE_CHARS_MAX } from '#shared/base/bounds.ts'
import { toSeconds } from '#shared/text/duration.ts'
import { openClient, poll, type Attempt } from './attempt.ts'
import { AcmeError, ORDER, problemText, type AcmeClient } from './client.ts'
import { accountName, coversAll, openKey, write } from './issuance.ts'
import type { PendingOrder } from './kinds.ts'
import {
  awaitGateways,
  callDnsWebhook,
  challengesFor,
  challengeTypeOf,
  missingGateways,
  readOffers,
  recordsFor,
  validate,
} from './validation.ts'
import { createKey, createRequest, computeRenewalId } from './x509.ts'
import { teamOf } from '#shared/definitions/ownership.ts'

const PROPAGATION_SECONDS_DEFAULT = 60

/** A new certificate with its key, as PEM, what the order is waiting for, or when to continue it. */
export type Outcome =
  | { readonly certificate: string; readonly key: string }
  | { readonly waiting: string }
  | { readonly dueAtMs: number }

type Order = z.infer<typeof ORDER>

/** Starts or continues the order of a Certificate. Rejects with AcmeError, or with the error of a write. */
export async function runOrder(attempt: Attempt): Promise<Outcome> {
  const { issuance } = attempt
  const usesGateways = challengeTypeOf(attempt) !== 'dns-01'
  // The authority is not called again and again while gateways are missing.
  const waiting = !usesGateways
    ? null
    : issuance.record.order
      ? await awaitGateways(attempt)
      : missingGateways(attempt)
  if (waiting !== null) return { waiting }
  const client = await openClient(attempt)
  await logIn(attempt, client)
  const [pending, found] = await findOrder(attempt, client)
  let order = found
  if (order.status === 'pending' || order.status === 'invalid') {
    // The authorizations also have the reason why an order is invalid.
    const offers = await readOffers(attempt, client, order.authorizations)
    const records = pending.records.length > 0 ? pending.records : recordsFor(attempt, offers)
    const challenges = await challengesFor(attempt, offers)
    await issuance.save('ordered', { record: { order: { ...pending, records } }, challenges })
    const late = usesGateways ? await awaitGateways(attempt) : null
    if (late !== null) return { waiting: late }
    const propagating = await publish(attempt, pending, recordsFor(attempt, offers))
    if (propagating !== null) return propagating
    await validate(attempt, client, offers)
    order = await orderAfter(attempt, client, pending, 'pending')
  } else await issuance.save('ordered', { record: { order: pending } })
  if (order.status === 'ready') await finalize(attempt, client, pending, order)
  if (order.status !== 'valid') order = await orderAfter(attempt, client, pending, 'processing')
  if (order.certificate === undefined)
    throw new AcmeError(
      `the order is ${order.status}${order.error ? `: ${problemText(order.error)}` : ''}`,
      { isTemporary: order.status !== 'invalid' },
    )
  const certificate = await client.download(order.certificate)
  const fault = findFault(certificate, pending.key, issuance.orderedHosts)
  if (fault !== null) throw new AcmeError(`the authority sent an unusable certificate: ${fault}`)
  return { certificate, key: pending.key }
}

/** Creates the key of the account first, if there is none that the leader can use. */
async function logIn({ api, issuance }: Attempt, client: AcmeClient): Promise<void> {
  const { directory, acme, record } = issuance
  const { email, externalAccount: external } = acme
  const name = accountName(issuance.certificate)
  const stored = api.plane.state.get('AcmeAccount', name)
  const place = { kind: 'AcmeAccount', name, path: 'spec.key' }
  let accountKey =
    stored?.kind === 'AcmeAccount' ? openKey(api, place, stored.spec['key'], record) : ''
  if (accountKey === '') {
    accountKey = await createKey()
    const spec = { directory, key: issuance.seal(place.kind, place.path, accountKey, name) }
    const put = {
      op: 'put',
      definition: { kind: 'AcmeAccount', name, spec },
      ifRevision: stored?.revision ?? 0,
    } as const
    await write(api, `an account key for ${directory}`, [put])
  }
  issuance.record = { ...record, account: name }
  const binding = () => {
    const secrets = { state: api.plane.state, sealKeys: api.sealKeys }
    try {
      const key = resolveAuthorization(
        { authorization: external?.key, url: directory, team: teamOf(issuance.certificate) },
        secrets,
      )
      return external === undefined || key === null ? null : { keyId: external.keyId, key }
    } catch (error) {
      throw new AcmeError(`\`acme.externalAccount.key\` cannot be used: ${describeError(error)}`)
    }
  }
  await client.logIn(accountKey, { email, binding })
}

/** Reads the committed order, or creates one. A new one is not committed yet. */
async function findOrder(
  { issuance }: Attempt,
  client: AcmeClient,
): Promise<readonly [PendingOrder, Order]> {
  const { record, acme, orderedHosts: hosts, request, current } = issuance
  if (record.order !== undefined)
    return [record.order, (await client.post(record.order.url, null, ORDER)).body]
  const { newOrder, renewalInfo, meta } = client.directory
  const { profile } = acme
  // An authority without profiles would ignore the field.
  const profiles = Object.keys(meta?.profiles ?? {})
  if (profile !== undefined && !profiles.includes(profile))
    throw new AcmeError(
      `the authority has no profile "${profile}": ${profiles.length === 0 ? 'remove `acme.profile`' : `choose from ${profiles.join(', ')}`}`,
    )
  const identifiers = hosts.map((value) => ({ type: isIP(value) === 0 ? 'dns' : 'ip', value }))
  const create = (replaces?: string) =>
    client.post(newOrder, { identifiers, profile, replaces }, ORDER)
  const replaces =
    renewalInfo === undefined || current === undefined
      ? null
      : computeRenewalId(current.certificate)
  // Authorities refuse `replaces` with many statuses, 500 included. The order is valid without it (RFC 9773 5).
  const { body, location } = await create(replaces ?? undefined).catch((error: unknown) => {
    if (
      replaces === null ||
      !(error instanceof AcmeError) ||
      error.type === '' ||
      error.type === 'rateLimited' ||
      error.retryAtMs > 0
    )
      throw error
    return create()
  })
  if (!location.startsWith('https://'))
    throw new AcmeError('the authority sent no URL for the order')
  return [{ url: location, request, key: await createKey(acme.keyType), records: [] }, body]
}

/** Creates the TXT records once. Returns when they have propagated, or null if they have. */
async function publish(
  attempt: Attempt,
  { url }: PendingOrder,
  records: PendingOrder['records'],
): Promise<Outcome | null> {
  const { api, issuance, memory } = attempt
  if (records.length === 0) return null
  if (memory.published?.order !== url) {
    await callDnsWebhook(attempt, 'present', records)
    const seconds = toSeconds(issuance.acme.dns?.propagationDelay) ?? PROPAGATION_SECONDS_DEFAULT
    memory.published = { order: url, dueAtMs: api.clock.now() + 1_000 * seconds }
  }
  const { dueAtMs } = memory.published
  return dueAtMs > api.clock.now() ? { dueAtMs } : null
}

async function finalize(
  { api, issuance }: Attempt,
  client: AcmeClient,
  pending: PendingOrder,
  order: Order,
): Promise<void> {
  const csr = await createRequest(pending.key, issuance.orderedHosts)
  // A leader that was cut off must not finalize at the same time as its successor.
  await api.plane.node.readBarrier(api.bounds.catchUpMs)
  await client.post(order.finalize, { csr }, ORDER).catch((error: unknown) => {
    // The request of an earlier leader has arrived in the meantime.
    if (!(error instanceof AcmeError) || error.type !== 'orderNotReady') throw error
  })
}

/** Polls an order until it has left a status. */
async function orderAfter(
  attempt: Attempt,
  client: AcmeClient,
  { url }: PendingOrder,
  status: Order['status'],
): Promise<Order> {
  let fetched = await client.post(url, null, ORDER)
  let isFirst = true
  await poll(attempt, 'the order', async () => {
    if (!isFirst) fetched = await client.post(url, null, ORDER)
    isFirst = false
    return fetched.body.status === status ? fetched.retryAtMs : null
  })
  return fetched.body
}

function findFault(chain: string, key: string, hosts: readonly string[]): string | null {
  if (chain.length > CERTIFICATE_CHARS_MAX) return 'the chain is too long'
  const fault = pairFault(chain, key)
  if (fault !== null) return `its ${fault.path} ${fault.message}`
  return coversAll(chain, hosts) ? null : 'it lacks some of the hosts'
}

import type { ApiContext } from '#control-plane/api/context.ts'
import { resolveEntitlements } from '#control-plane/fleet/consumer-usage.ts'
import type { UsageStep } from '#control-plane/ports.ts'
import { toParts } from '#shared/schemas/model-counts.ts'
import { readCounted } from '#shared/callers/quota-count.ts'
import { periodEnd } from '#shared/callers/quota-period.ts'
import { RaftwayError } from '#shared/base/errors.ts'
import type { WindowCounts } from '../window-counts.ts'
import { emailOf, expiringKeys, METADATA, withWarning } from './account.ts'
import { renderMail, type Mailer } from './mail.ts'
import { developersIn, isDeveloper, type Consumer, type Portal } from './portals.ts'
import { loadRenames, findDeveloperPortal } from './renames.ts'
import { buildEdit, writeAsPortal } from './writes.ts'

/** A step that passes both sends only the first. */
const QUOTA_PERCENTS = [100, 80]

/** Mails a developer whose quota has just reached 80 % or 100 %. */
export function noticeQuota(
  { plane: { state } }: ApiContext,
  mailer: Mailer,
  step: UsageStep,
): void {
  const consumer = state.get('Consumer', step.consumer)
  const { quota: name, group } = readCounted(step.quota)
  if (!isDeveloper(consumer) || emailOf(consumer) === '' || group !== null) return
  const quota = resolveEntitlements(state, consumer).quotas.find(
    (each) => each.quota.name === name,
  )?.quota
  if (quota === undefined) return
  const { limit } = quota
  const parts = toParts(limit, quota.count)
  const percent = QUOTA_PERCENTS.find(
    (each) => 100 * step.before < each * parts && 100 * step.used >= each * parts,
  )
  const portal = percent === undefined ? null : findDeveloperPortal(state, consumer)
  if (percent === undefined || portal === null) return
  const endMs = periodEnd(quota, step.startMs)
  const renewal = endMs === Infinity ? 'never' : timeText(endMs)
  mailer.queue(
    renderMail(portal, emailOf(consumer), 'quota', { quota: name, percent, limit, renewal }),
  )
}

/** Reads all accounts: warns about keys that expire soon, and counts the sign-ups that earlier leaders have accepted. */
export async function reviewAccounts(
  api: ApiContext,
  mailer: Mailer,
  signUps: WindowCounts,
): Promise<void> {
  const { plane, clock } = api
  await plane.node.readBarrier(api.bounds.catchUpMs)
  await loadRenames(plane.state)
  const recent = new Map<string, number>()
  const due: [Portal, Consumer][] = []
  for await (const consumer of developersIn(plane.state)) {
    const portal = findDeveloperPortal(plane.state, consumer)
    if (portal === null) continue
    if (clock.now() - Date.parse(consumer.spec.metadata?.[METADATA.createdAt] ?? '') < 86_400_000)
      recent.set(portal.id, (recent.get(portal.id) ?? 0) + 1)
    if (expiringKeys(consumer, clock.now()).length > 0) due.push([portal, consumer])
  }
  for (const [id, count] of recent)
    if (signUps.get(id, clock.monotonic()) === 0) signUps.add(id, clock.monotonic(), count)
  const failing = new Set<string>()
  for (const [portal, consumer] of due) {
    if (!plane.isLeader || api.isStopping()) return
    // The next review tries again.
    if (!failing.has(portal.name) && !(await warn(api, mailer, portal, consumer)))
      failing.add(portal.name)
  }
}

/** The mail comes before its record, so a new leader may repeat it, but none is lost. Returns false if the mail server fails. */
async function warn(
  api: ApiContext,
  mailer: Mailer,
  portal: Portal,
  consumer: Consumer,
): Promise<boolean> {
  for (const key of expiringKeys(consumer, api.clock.now())) {
    const values = { key: key.lastFour ?? '…', date: timeText(Date.parse(key.expiresAt ?? '')) }
    if (
      (await mailer.send(renderMail(portal, emailOf(consumer), 'keyExpiring', values))) === 'failed'
    )
      return false
    if (!isDeveloper(api.plane.state.get('Consumer', consumer.name))) break
    const action = buildEdit(consumer.name, 'portal-warning', (current) => {
      if (!isDeveloper(current))
        throw new RaftwayError(
          'DEFINITION_NOT_FOUND',
          `The developer ${consumer.name} was deleted.`,
        )
      return withWarning(current, key)
    })
    await writeAsPortal(api, portal, {
      action,
      message: 'warned that a key expires',
      client: '127.0.0.1',
    })
  }
  return true
}

function timeText(ms: number): string {
  return `${new Date(ms).toISOString().slice(0, 16).replace('T', ' ')} UTC`
}

import { z } from 'zod'
import type { ApiContext } from '#control-plane/api/context.ts'
import { runAsLeader } from '#control-plane/base/leader-task.ts'
import type { AppliedChange } from '#control-plane/ports.ts'
import { backoffMs } from '#shared/base/backoff.ts'
import { describeError, isRaftwayError } from '#shared/base/errors.ts'
import type { TargetGuard } from '#shared/net/target-guard.ts'
import { toTeamConfig } from '#control-plane/base/team-config.ts'
import { describeViolation } from '#shared/routing/teams/served-version.ts'
import { findBlocking } from '#shared/routing/teams/violations.ts'
import type { Definition } from '#shared/definitions/kinds.ts'
import { openClient, type Attempt } from './attempt.ts'
import { AcmeError } from './client.ts'
import { accountName, Issuance, parseRecord, reportError, withIssued, write } from './issuance.ts'
import type { IssuedCertificate } from './kinds.ts'
import { runOrder } from './order.ts'
import {
  minimumAgeMs,
  nextWindowCheck,
  pauseAfterOutageMs,
  pauseAfterRefusalMs,
  remainingValidity,
  renewalByLifetime,
  renewalInWindow,
  readValidity,
} from './schedule.ts'
import { callDnsWebhook } from './validation.ts'
import { computeRenewalId } from './x509.ts'

const POLL_MS = 200
/** Certificates that the leader works on at the same time. @limit Certificates */
const ATTEMPTS_MAX = 32
/** A slow authority must not keep the other Certificates waiting. */
const ATTEMPT_MS_MAX = 5 * 60_000
/** How often an order checks again for gateways. */
const WAITING_MS = 1_000
const MESSAGE_CHARS_MAX = 1_000

const WINDOW = z.object({
  suggestedWindow: z.object({
    start: z.iso.datetime({ offset: true }),
    end: z.iso.datetime({ offset: true }),
  }),
})

/** What the leader remembers about one Certificate. A new leader starts without it. */
type Task = Attempt['memory'] & {
  /** Milliseconds since 1970. */
  dueAtMs: number
  windowDueAtMs: number
  /** Consecutive attempts that could not commit. */
  failedWrites: number
  running: {
    readonly abort: AbortController
    readonly spec: string
    readonly done: Promise<void>
  } | null
}

/** Works on each Certificate with `acme` when it has changed or is due, while this node is the leader. */
export class Renewer {
  readonly #api: ApiContext
  readonly #guard: TargetGuard
  readonly #stops: readonly (() => void)[]
  readonly #tasks = new Map<string, Task>()
  /** The term that `#tasks` belong to. Null on a follower. */
  #term: number | null = null

  constructor(api: ApiContext, guard: TargetGuard) {
    this.#api = api
    this.#guard = guard
    this.#stops = [
      api.clock.every(POLL_MS, () => this.#checkDue()),
      api.plane.onApplied((change) => this.#onApplied(change)),
    ]
  }

  /** Resolves when no attempt runs any more. */
  async close(): Promise<void> {
    for (const stop of this.#stops) stop()
    await this.#forget()
  }

  async #forget(): Promise<void> {
    const running = [...this.#tasks.values()].flatMap((task) => task.running ?? [])
    this.#tasks.clear()
    for (const { abort } of running) abort.abort()
    await Promise.all(running.map(({ done }) => done))
  }

  #checkDue(): void {
    const { plane, clock } = this.#api
    const term = plane.isLeader && !this.#api.isStopping() ? plane.status().term : null
    if (term !== this.#term) {
      this.#term = term
      // Attempts never reject.
      void this.#forget()
      for (const kind of term === null ? [] : (['Certificate', 'AcmeOrder'] as const)) {
        const view = plane.state.view(kind)
        for (let at = 0; at < view.count; at++) this.#wake(view.nameAt(at))
      }
    }
    let free = ATTEMPTS_MAX
    const due: [string, Task][] = []
    for (const [name, task] of this.#tasks) {
      if (task.running !== null) free--
      else if (task.dueAtMs <= clock.now()) due.push([name, task])
    }
    for (const [name, task] of due.sort(([, a], [, b]) => a.dueAtMs - b.dueAtMs)) {
      const spec = this.#serializeSpec(name)
      if (spec === '' && plane.state.get('AcmeOrder', name) === undefined) this.#tasks.delete(name)
      else if (free-- <= 0) return
      else {
        const abort = new AbortController()
        task.dueAtMs = Infinity
        const signal = AbortSignal.any([abort.signal, AbortSignal.timeout(ATTEMPT_MS_MAX)])
        task.running = {
          abort,
          spec,
          done: runAsLeader(plane, () => this.#run(name, task, signal)),
        }
      }
    }
  }

  #onApplied({ changes }: AppliedChange): void {
    if (this.#term === null) return
    const hasTeams = this.#api.plane.state.view('Team').count > 0
    const names = new Set<string>()
    for (const change of changes) {
      const { kind, name } = change.op === 'put' ? change.definition : change
      if (kind === 'Certificate' || kind === 'AcmeOrder') names.add(name)
      // These decide what the team of a Certificate may use.
      const isLimit = kind === 'Team' || (kind === 'Secret' && hasTeams)
      for (const each of isLimit ? this.#tasks.keys() : []) names.add(each)
    }
    for (const name of names) {
      const { running } = this.#wake(name)
      if (running !== null && running.spec !== this.#serializeSpec(name)) running.abort.abort()
    }
  }

  /** What users have ordered and whether they may, or an empty text if the name has no Certificate with `acme`. */
  #serializeSpec(name: string): string {
    const found = this.#api.plane.state.get('Certificate', name)
    if (found?.kind !== 'Certificate' || found.spec.acme === undefined) return ''
    const { hosts, groups, acme } = found.spec
    return JSON.stringify([hosts, groups, acme, found.team, findViolation(this.#api, found)])
  }

  #wake(name: string): Task {
    const task = this.#tasks.get(name) ?? {
      dueAtMs: 0,
      windowDueAtMs: 0,
      failedWrites: 0,
      running: null,
    }
    this.#tasks.set(name, task)
    task.dueAtMs = Math.min(task.dueAtMs, this.#api.clock.now())
    return task
  }

  /** Never rejects. */
  async #run(name: string, task: Task, signal: AbortSignal): Promise<void> {
    const api = this.#api
    let dueAtMs: number
    try {
      // A new leader may not have applied the last steps of an order.
      await api.plane.node.readBarrier(api.bounds.catchUpMs)
      const found = api.plane.state.get('Certificate', name)
      const acme = found?.kind === 'Certificate' ? found.spec.acme : undefined
      const violation = found === undefined ? null : findViolation(api, found)
      if (found?.kind !== 'Certificate' || acme === undefined) dueAtMs = await expire(api, name)
      else if (violation !== null) {
        await reportError(api, found, violation, { ...found.spec.status, challenges: undefined })
        dueAtMs = Infinity
      } else
        dueAtMs = await advance(
          {
            api,
            guard: this.#guard,
            signal,
            memory: task,
            issuance: new Issuance(api, found, acme),
          },
          task,
        )
      task.failedWrites = 0
    } catch (error) {
      // A lost write may have cost an order, so the pauses grow.
      dueAtMs = api.clock.now() + backoffMs(task.failedWrites++, POLL_MS, 30 * 60_000)
      const isExpected = signal.aborted || isRaftwayError(error, 'REVISION_CONFLICT')
      api.logger[isExpected ? 'debug' : 'warn'](
        { certificate: name, reason: describeError(error) },
        'an ACME step is retried',
      )
      const found = api.plane.state.get('Certificate', name)
      // If this write fails too, the cluster has no leader or no disk space, and that has its own alarms.
      if (!isExpected && task.failedWrites > 1 && found?.kind === 'Certificate' && found.spec.acme)
        await reportError(api, found, describeError(error)).catch(() => {})
    }
    task.dueAtMs = Math.min(task.dueAtMs, dueAtMs)
    task.running = null
  }
}

/** Returns why the team of a Certificate may not order it, or null. */
function findViolation({ plane }: ApiContext, certificate: Definition): string | null {
  const [first] = findBlocking(certificate, toTeamConfig(plane.state))
  return first === undefined ? null : describeViolation(first)
}

/** Deletes the accounts that no Certificate uses, and no rollback would. */
async function deleteUnusedAccounts(api: ApiContext): Promise<void> {
  const { state } = api.plane
  const used = new Set([
    ...Array.from(state.view('AcmeOrder'), (each) => parseRecord(each)?.account),
    ...Array.from(
      state.view('Certificate'),
      (each) => each.kind === 'Certificate' && each.spec.acme && accountName(each),
    ),
  ])
  const unused = [...state.view('AcmeAccount')].filter(({ name }) => !used.has(name))
  await write(
    api,
    'ACME accounts that are no longer used',
    unused.map(({ kind, name, revision }) => ({ op: 'delete', kind, name, ifRevision: revision })),
  )
}

/** Deletes an AcmeOrder without a Certificate, when neither a rollback nor a pause needs it. Returns when to look again. */
async function expire(api: ApiContext, name: string): Promise<number> {
  const stored = api.plane.state.get('AcmeOrder', name)
  const record = parseRecord(stored)
  if (stored === undefined || record === null) return 0
  const ends = record.issued.map(({ certificate }) => readValidity(certificate).toMs)
  const endMs = Math.max(record.failure?.retryAtMs ?? 0, ...ends)
  if (endMs > api.clock.now()) return endMs
  await write(api, `Certificate ${name}: its order is no longer needed`, [
    { op: 'delete', kind: 'AcmeOrder', name, ifRevision: stored.revision },
  ])
  await deleteUnusedAccounts(api)
  return 0
}

/** Does what is due for a Certificate. Returns when to look again. Rejects if a write fails. */
async function advance(attempt: Attempt, task: Task): Promise<number> {
  const { api, issuance } = attempt
  const { clock } = api
  if (issuance.record.order !== undefined && issuance.record.order.request !== issuance.request) {
    await deleteRecords(attempt)
    await issuance.save('the order is outdated', { record: { order: undefined } })
  }
  const { current, served, record } = issuance
  if (served !== undefined && issuance.certificate.spec.certificate !== served.certificate)
    await issuance.save('restored')
  const isComplete = current === served && issuance.failure?.skippedHosts === undefined
  if (
    current !== undefined &&
    isComplete &&
    record.order === undefined &&
    record.renew === undefined
  ) {
    const checked =
      task.windowDueAtMs <= clock.now() ? await withWindow(attempt, task, current) : current
    const renewsAtMs = Math.max(checked.renewsAtMs, checked.keptUntilMs)
    const issued = record.issued.map((each) => (each === current ? checked : each))
    issuance.record = { ...record, issued }
    if (renewsAtMs > clock.now()) {
      await issuance.save('renewal planned', { record: { failure: undefined } })
      return Math.min(renewsAtMs, task.windowDueAtMs)
    }
  }
  const retryAtMs = issuance.failure?.retryAtMs ?? 0
  if (retryAtMs > clock.now()) {
    await issuance.save('paused after a failure')
    return retryAtMs
  }
  try {
    return await order(attempt, task)
  } catch (error) {
    if (!(error instanceof AcmeError) || attempt.signal.aborted) throw error
    return fail(attempt, error)
  }
}

async function order(attempt: Attempt, task: Task): Promise<number> {
  const { api, issuance } = attempt
  const outcome = await runOrder(attempt)
  if ('dueAtMs' in outcome) return outcome.dueAtMs
  if ('waiting' in outcome) {
    await issuance.save(outcome.waiting, outcome)
    return api.clock.now() + WAITING_MS
  }
  await deleteRecords(attempt)
  const { product, record, failure, orderedHosts } = issuance
  const isPartial = failure?.skippedHosts !== undefined
  const current = issuance.issuedFor(orderedHosts)
  const nowMs = api.clock.now()
  const validity = remainingValidity(outcome.certificate, nowMs)
  const keptUntilMs = current === undefined ? 0 : nowMs + minimumAgeMs(validity)
  const added = await withWindow(attempt, task, {
    ...outcome,
    product,
    ...(isPartial && { isPartial }),
    keptUntilMs,
    renewsAtMs: renewalByLifetime(validity),
  })
  const issued = withIssued(record.issued, added, isPartial ? undefined : current, nowMs)
  const remaining = isPartial
    ? {
        ...failure,
        skippedHosts: undefined,
        retryAtMs: retryAfterRefusal(failure.refusals, nowMs, added),
      }
    : undefined
  const expiresAt = new Date(validity.toMs).toISOString()
  await issuance.save(`issued, valid until ${expiresAt}`, {
    record: { issued, order: undefined, failure: remaining, renew: undefined },
  })
  api.logger.info({ certificate: issuance.name, expiresAt }, 'a certificate was issued')
  await deleteUnusedAccounts(api)
  return 0
}

async function fail(attempt: Attempt, error: AcmeError): Promise<number> {
  const { api, issuance } = attempt
  const { failure: last, request, record } = issuance
  const nowMs = api.clock.now()
  const isCheap = error.isTemporary && error.type !== 'rateLimited'
  const outages = isCheap ? (last?.outages ?? 0) + 1 : 0
  const refusals = (last?.refusals ?? 0) + (isCheap ? 0 : 1)
  const { skippedHosts, others } = planWithout(attempt, error)
  const pausedUntilMs = isCheap
    ? nowMs + pauseAfterOutageMs(outages)
    : retryAfterRefusal(refusals, nowMs, others)
  const retryAtMs = Math.max(
    error.retryAtMs,
    skippedHosts && !error.isTemporary ? nowMs : pausedUntilMs,
  )
  const message = error.message.replaceAll(/\p{Cc}+/gu, ' ').slice(0, MESSAGE_CHARS_MAX)
  const failure = {
    request,
    outages,
    refusals,
    message,
    sinceMs: last?.sinceMs ?? nowMs,
    retryAtMs,
    skippedHosts,
    notBeforeMs: error.retryAtMs,
  }
  if (!error.isTemporary) await deleteRecords(attempt)
  await issuance.save('the order failed', {
    record: { failure, order: error.isTemporary ? record.order : undefined },
  })
  api.logger.warn(
    { certificate: issuance.name, reason: message, retryAt: new Date(retryAtMs).toISOString() },
    'a certificate could not be issued',
  )
  return retryAtMs
}

/**
 * One refused host must not let the others expire. `skippedHosts`: the next order leaves these out, because the others are due.
 * `others`: the certificate that they have.
 */
function planWithout(
  { api, issuance }: Attempt,
  { hosts: refused, isTemporary }: AcmeError,
): {
  readonly skippedHosts?: string[] | undefined
  readonly others?: IssuedCertificate | undefined
} {
  const { failure, hosts, record } = issuance
  // A temporary error keeps the pending order. After any other, an order that has left hosts out is followed by a complete one.
  if (isTemporary) return { skippedHosts: failure?.skippedHosts }
  // The authorization for a wildcard names its domain.
  const { skipped = [], rest = [] } = Object.groupBy(hosts, (host) =>
    refused.some((each) => host === each || host === `*.${each}`) ? 'skipped' : 'rest',
  )
  if (failure?.skippedHosts || skipped.length === 0 || rest.length === 0) return {}
  const others = issuance.issuedFor(rest)
  const dueAtMs =
    others === undefined || record.renew ? 0 : Math.max(others.renewsAtMs, others.keptUntilMs)
  return dueAtMs <= api.clock.now() ? { skippedHosts: skipped } : { others }
}

/** When the pause after a refusal ends. It never outlasts the renewal of the hosts that were not refused. */
function retryAfterRefusal(refusals: number, nowMs: number, others?: IssuedCertificate): number {
  const renewsAtMs =
    others === undefined ? Infinity : Math.max(others.renewsAtMs, others.keptUntilMs)
  return Math.min(nowMs + pauseAfterRefusalMs(refusals), Math.max(renewsAtMs, nowMs + WAITING_MS))
}

/** A leftover TXT record is harmless, so a failure is only logged. */
async function deleteRecords(attempt: Attempt): Promise<void> {
  const { api, issuance } = attempt
  await callDnsWebhook(attempt, 'cleanup', issuance.record.order?.records ?? []).catch(
    (error: unknown) =>
      api.logger.warn(
        { certificate: issuance.name, reason: describeError(error) },
        'a TXT record was not deleted',
      ),
  )
}

/** Plans the renewal by the authority's window (ARI). Keeps the plan if there is none. Never rejects. */
async function withWindow(
  attempt: Attempt,
  task: Task,
  issued: IssuedCertificate,
): Promise<IssuedCertificate> {
  const { api, issuance } = attempt
  const { certificate } = issued
  const plan = (retryAtMs: number): void => {
    task.windowDueAtMs = nextWindowCheck(readValidity(certificate), api.clock.now(), retryAtMs)
  }
  plan(0)
  try {
    const client = await openClient(attempt)
    const [base, id] = [client.directory.renewalInfo, computeRenewalId(certificate)]
    if (base === undefined || id === null) return issued
    const { body, retryAtMs } = await client.get(`${base.replace(/\/$/, '')}/${id}`, WINDOW)
    plan(retryAtMs)
    const window = {
      fromMs: Date.parse(body.suggestedWindow.start),
      toMs: Date.parse(body.suggestedWindow.end),
    }
    return window.toMs < window.fromMs
      ? issued
      : { ...issued, renewsAtMs: renewalInWindow(certificate, window) }
  } catch (error) {
    api.logger.debug(
      { certificate: issuance.name, reason: describeError(error) },
      'the renewal window is unknown',
    )
    return issued
  }
}

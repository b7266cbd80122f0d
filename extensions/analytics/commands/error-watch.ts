import { setTimeout as sleep } from 'node:timers/promises'
import { CONFIG } from '../../../shared/api/config.ts'
import { describeError } from '../../../shared/errors.ts'
import type { ControlClient } from '../../../cli/client.ts'
import type { Terminal } from '../../../shared/command/command.ts'
import { EXIT, exitCodeOf, type ExitCode } from '../../../shared/command/exit-codes.ts'
import { ApiProblem } from '../../../shared/command/failures.ts'
import { counted } from '../../../shared/command/output.ts'
import { writeAndWait, type WaitArguments } from '../../../cli/rollout.ts'
import type { ApplyCheck } from '../../../cli/apply-checks.ts'
import { readDuration } from '../../../cli/start/option-values.ts'
import { ANALYTICS } from '../contracts.ts'
import { parseDefinition } from '../../../shared/definitions/parse.ts'
import { secretUsesOf } from '../../../shared/definitions/secrets/secret-uses.ts'
import { referencesOf } from '../../../shared/routing/compile/compile-api.ts'
import type { Comparable } from '../../../shared/text/comparable.ts'

/** Fewer requests are not statistically meaningful. */
const REQUESTS_MIN = 100
const SHARE_MAX = 0.01
const GROWTH_MAX = 2

const LOOK_MS = 2_000
/** How long records of requests take to reach the nodes. */
const LATE_MS = 2_000
/** More APIs than any response has. */
const APIS_MAX = 5_000

/** Requests, and those that ended with 5xx. */
type Count = { readonly requests: number; readonly errors: number }
export type Counts = ReadonlyMap<string, Count>

/** An API that fails more often than before. `api`: null for all changed ones together. */
type Fault = { readonly api: string | null; readonly now: Count; readonly before: Count }

/** What `apply` has written. */
type Written = {
  readonly revisions: readonly number[]
  readonly apis: ReadonlySet<string>
}

/** The result of watching. `kept`: there are too many errors, but the change could not be undone. */
type Watched = {
  readonly outcome: 'passed' | 'too few requests' | 'undone' | 'kept' | 'unknown'
  readonly requests: number
  readonly errors: number
  /** The revision that undid the change. */
  readonly revision?: number
  readonly exit: ExitCode
}

type Context = { readonly client: ControlClient; readonly terminal: Terminal }

/** `raftway apply --watch-errors`. */
export const ERROR_CHECK: ApplyCheck = {
  options: {
    'watch-errors': {
      type: 'string',
      describe:
        'wait, then watch the changed APIs for this long, such as 2m. Undo the change, and exit 1, if 5xx rise above 1 % of at least 100 requests, and above twice the share of the hour before. Needs analytics',
    },
  },
  examples: [
    [
      'raftway apply -f definitions/ --watch-errors 2m',
      'Undo the change if requests fail more often than before',
    ],
  ],
  async prepare(context, args) {
    const duration = args['watch-errors']
    const watchMs = typeof duration === 'string' ? readDuration('--watch-errors', duration) : 0
    if (watchMs === 0 || args['dry-run'] === true) return null
    // Throws if there are no analytics, so that nothing is written.
    const watch = new ErrorWatch(
      context,
      watchMs,
      (await countsSince(context.client, '-1h')).counts,
    )
    return async ({ revisions, changed, definitions }) => {
      const apis = affectedApis(changed, definitions)
      if (apis.size === 0) return { exit: EXIT.ok, report: {} }
      const { exit, ...watched } = await watch.watch({ revisions, apis }, args)
      return { exit, report: { watched } }
    }
  },
}

/** Watches the errors of changed APIs after an `apply`, and undoes it if they rise. */
class ErrorWatch {
  readonly #context: Context
  readonly #watchMs: number
  readonly #before: Counts

  constructor(context: Context, watchMs: number, before: Counts) {
    this.#context = context
    this.#watchMs = watchMs
    this.#before = before
  }

  /** Call it when gateways serve the change. Never throws: the change is written, whatever happens now. */
  async watch(written: Written, wait: WaitArguments): Promise<Watched> {
    const { terminal } = this.#context
    let seen: Count = { requests: 0, errors: 0 }
    let found: Fault | null
    try {
      found = await terminal.progress.during(
        () => `watching ${counted(written.apis.size, 'Api')}: ${countText(seen)}`,
        () => this.#look(written.apis, (count) => (seen = count)),
      )
    } catch {
      terminal.say('the change remains applied, but its errors were not watched to the end')
      return { outcome: 'unknown', ...seen, exit: EXIT.unavailable }
    }
    if (found !== null) return this.#undo(found, written, wait)
    if (seen.requests >= REQUESTS_MIN) {
      terminal.say(`no more errors than before: ${countText(seen)}`)
      return { outcome: 'passed', ...seen, exit: EXIT.ok }
    }
    terminal.say(`too few requests to judge: ${countText(seen)}, and ${REQUESTS_MIN} are needed`)
    return { outcome: 'too few requests', ...seen, exit: EXIT.ok }
  }

  /** Returns the first fault, or null when the time is over. */
  async #look(apis: ReadonlySet<string>, onCount: (count: Count) => void): Promise<Fault | null> {
    const { client, terminal } = this.#context
    const endMs = performance.now() + this.#watchMs + LATE_MS
    let from: string | null = null
    let failure = ''
    for (;;) {
      const leftMs = endMs - performance.now()
      try {
        // Use the nodes' clock, not this machine's.
        from ??= (await countsSince(client, '-1s')).to
        const { counts } = await countsSince(client, from)
        onCount(sumOf(counts, apis))
        const fault = findFault(apis, this.#before, counts)
        if (fault !== null) return fault
        failure = ''
      } catch (error) {
        const text = describeError(error)
        if (text !== failure) terminal.say(`the errors cannot be read now: ${text}`)
        failure = text
        if (leftMs <= 0) throw error
      }
      if (leftMs <= 0) return null
      await sleep(Math.min(LOOK_MS, leftMs))
    }
  }

  async #undo(fault: Fault, written: Written, wait: WaitArguments): Promise<Watched> {
    const { terminal } = this.#context
    const what = faultText(fault)
    const [revisions, counts] = [written.revisions, fault.now]
    const body = { revisions, message: `undo revision ${revisions.join(', ')}: ${what}` }
    try {
      const { revision } = await writeAndWait(this.#context, CONFIG.revert, { body }, wait)
      terminal.say(`UNDONE in revision ${revision}: ${what}`)
      return { outcome: 'undone', ...counts, revision, exit: EXIT.error }
    } catch (error) {
      const isProblem = error instanceof ApiProblem
      const isChanged = isProblem && error.code === 'REVISION_CONFLICT'
      const reason = isChanged ? 'these definitions have been changed since' : 'it failed'
      terminal.say(`${what}\nNOT undone, because ${reason}: ${describeError(error)}`)
      return { outcome: 'kept', ...counts, exit: isProblem ? exitCodeOf(error) : EXIT.error }
    }
  }
}

/** Returns the first API that fails more often than before, or all of them together. Null if there is none. */
export function findFault(apis: ReadonlySet<string>, before: Counts, now: Counts): Fault | null {
  const none: Count = { requests: 0, errors: 0 }
  const single = [...apis].map((api): Fault => ({
    api,
    now: now.get(api) ?? none,
    before: before.get(api) ?? none,
  }))
  const together = { api: null, now: sumOf(now, apis), before: sumOf(before, apis) }
  return [...single, together].find(isWorse) ?? null
}

function isWorse({ now, before }: Fault): boolean {
  const share = shareOf(now)
  return now.requests >= REQUESTS_MIN && share > SHARE_MAX && share > GROWTH_MAX * shareOf(before)
}

function shareOf({ requests, errors }: Count): number {
  return requests === 0 ? 0 : errors / requests
}

function sumOf(counts: Counts, apis: ReadonlySet<string>): Count {
  let [requests, errors] = [0, 0]
  for (const api of apis) {
    requests += counts.get(api)?.requests ?? 0
    errors += counts.get(api)?.errors ?? 0
  }
  return { requests, errors }
}

async function countsSince(
  client: ControlClient,
  from: string,
): Promise<{ readonly counts: Counts; readonly to: string }> {
  const query = { from, by: 'api', limit: APIS_MAX }
  const all = await client.call(ANALYTICS.getAnalytics, { query })
  const range = { from: all.from, to: all.to }
  const failed = await client.call(ANALYTICS.getAnalytics, {
    query: { ...query, ...range, filter: ['status:5xx'] },
  })
  const errors = new Map(failed.rows.map((row) => [row['api'], row.requests]))
  // Late records may be in the second response only. The errors of the first one, which include all 5xx, bound it.
  const counts = new Map(
    all.rows.map((row) => [
      String(row['api']),
      { requests: row.requests, errors: Math.min(errors.get(row['api']) ?? 0, row.errors) },
    ]),
  )
  return { counts, to: all.to }
}

function countText({ requests, errors }: Count): string {
  return `${errors} of ${counted(requests, 'request')} got 5xx`
}

function faultText({ api, now, before }: Fault): string {
  const percent = (count: Count): string => `${Number((100 * shareOf(count)).toPrecision(2))} %`
  const whose = api === null ? 'the changed APIs' : `Api "${api}"`
  return `${countText(now)} from ${whose}: ${percent(now)}, and ${percent(before)} in the hour before`
}

type Named = { readonly kind: string; readonly name: string }

/**
 * Returns the names of the APIs whose requests a change can affect: changed ones, those that use a changed Upstream, Secret or
 * internal API, and all if Defaults changed. `definitions` are those after the change.
 */
export function affectedApis(
  changed: readonly Named[],
  definitions: readonly Comparable[],
): ReadonlySet<string> {
  const named = (kind: string): Set<string> =>
    new Set(changed.filter((each) => each.kind === kind).map(({ name }) => name))
  const affected = named('Api')
  const apis = definitions.filter(({ kind }) => kind === 'Api')
  const [upstreams, secrets] = [named('Upstream'), named('Secret')]
  for (const api of apis) {
    if (named('Defaults').size > 0 || usesAny(api, upstreams, secrets)) affected.add(api.name)
  }
  return withCallers(affected, apis)
}

function usesAny(
  api: Comparable,
  upstreams: ReadonlySet<string>,
  secrets: ReadonlySet<string>,
): boolean {
  if (upstreams.size + secrets.size === 0) return false
  const parsed = parseDefinition(api)
  if (!parsed.ok || parsed.value.kind !== 'Api') return false
  return (
    referencesOf(parsed.value.spec).some(({ upstream }) => upstreams.has(upstream)) ||
    secretUsesOf(parsed.value).some(({ secret }) => secrets.has(secret))
  )
}

/** Adds the APIs that continue requests in an affected internal one, directly or through others. */
function withCallers(
  affected: ReadonlySet<string>,
  apis: readonly Comparable[],
): ReadonlySet<string> {
  const all = new Set(affected)
  const internal = apis.filter(({ spec }) => isInternal(spec)).map(({ name }) => name)
  if (internal.length === 0) return all
  const called = apis.map(({ name, spec }) => {
    const text = JSON.stringify(spec)
    return { name, calls: internal.filter((each) => text.includes(`"api":"${each}"`)) }
  })
  for (let before = -1; before < all.size;) {
    before = all.size
    for (const { name, calls } of called) if (calls.some((each) => all.has(each))) all.add(name)
  }
  return all
}

function isInternal(spec: unknown): boolean {
  return spec !== null && typeof spec === 'object' && 'internal' in spec && spec.internal === true
}

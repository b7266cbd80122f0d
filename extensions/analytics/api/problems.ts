import type { Finding, Installation } from '#control-plane/api/problems/check.ts'
import { splitKey } from '#shared/definitions/changes.ts'
import { APP_KEY } from '#shared/definitions/upstreams/application.ts'
import { isRaftwayError, RaftwayError } from '#shared/base/errors.ts'
import { ROWS_MAX } from '../contracts.ts'
import { PROBLEM_RULES, PROBLEM_WINDOW_MS } from '../problem-rules.ts'
import { SAMPLE_GATEWAY } from '../sample/label.ts'
import { gatherTotals } from './calls.ts'
import { visibleApis } from './scope.ts'
import { filterSchema, withoutRepeats } from './selection.ts'

/** A problem is over if the requests of this last period do not have it. */
const RECENT_MS = 30_000
/** That period is read in steps of this length, to see whether its last requests differ. */
const STEP_MS = 2_000
/** An API is recovering if its last requests are fine, and that would otherwise happen with at most this probability. */
const CHANCE_MAX = 0.05
/** A slow store must not hold back the other problems for longer. */
const WAIT_MS_MAX = 15_000

type Rows = Awaited<ReturnType<typeof gatherTotals>>['rows']

/** Reports the APIs that fail or reject requests, with the most frequent reason. */
export async function* checkApis(installation: Installation): AsyncGenerator<Finding> {
  const late = Promise.withResolvers<never>()
  const tooSlow = () => new RaftwayError('TIMEOUT', 'The store of access records does not respond.')
  const timer = setTimeout(() => late.reject(tooSlow()), WAIT_MS_MAX)
  try {
    yield* await Promise.race([findProblems(installation), late.promise])
  } catch (error) {
    if (!isRaftwayError(error, 'ANALYTICS_OFF')) throw error
  } finally {
    clearTimeout(timer)
  }
}

async function findProblems(installation: Installation): Promise<readonly Finding[]> {
  const by = ['api', 'upstream', 'outcome', 'status', 'reason']
  const reasons = await queryByApi(installation, PROBLEM_WINDOW_MS, by, {
    conditions: ['!outcome:ok'],
  })
  if (reasons.size === 0) return []
  const [all, recent] = await Promise.all([
    queryByApi(installation, PROBLEM_WINDOW_MS, ['api', 'outcome']),
    queryByApi(installation, RECENT_MS, ['api', 'outcome'], { everyMs: STEP_MS }),
  ])
  const found = PROBLEM_RULES.flatMap(({ code, severity, verb, outcome, requestsMin, shareMin }) =>
    [...reasons].flatMap(([api, rows]) => {
      const { count, total } = measure(all.get(api), outcome)
      if (count < requestsMin || count < shareMin * total) return []
      const now = measure(recent.get(api), outcome)
      const [worst] = rows
        .filter((row) => row['outcome'] === outcome)
        .toSorted((a, b) => Number(b['requests']) - Number(a['requests']))
      const isDeleted = installation.api.plane.state.get('Api', api) === undefined
      if (worst === undefined || isDeleted || now.count < shareMin * now.total) return []
      // The upstream is not at fault for what it refuses, or for requests that never reached it.
      const key = outcome === 'failed' ? String(worst['upstream'] ?? '') : ''
      const upstream = key === '' || key === APP_KEY ? null : splitKey(key)
      const status = Number(worst['status']) < 400 ? '' : `Status ${worst['status']}: `
      const reason = status + String(worst['reason'] ?? 'the target responds with an error')
      const isRecovering = (1 - count / total) ** countSince(recent.get(api), outcome) <= CHANCE_MAX
      const end = isRecovering ? '. Its latest requests are fine.' : ''
      const finding: Finding = {
        code,
        // Without new requests, it may have been repaired.
        severity: now.total === 0 || isRecovering ? 'warning' : severity,
        subject: `Api/${api}`,
        message: `API ${api} ${verb} ${Math.round((100 * count) / total)} % of its requests: ${count} of ${total} in the last 5 minutes. ${reason}${end}`,
        remedy: `See \`raftway traffic requests --filter api:${api} --filter outcome:${outcome}\`.`,
        related: upstream ? [`${upstream.kind}/${upstream.name}`] : [],
        isSymptom: outcome === 'failed',
      }
      return { count, finding }
    }),
  )
  return found.toSorted((a, b) => b.count - a.count).map(({ finding }) => finding)
}

function measure(rows: Rows = [], outcome: string) {
  return { count: sum(rows.filter((row) => row['outcome'] === outcome)), total: sum(rows) }
}

/** Counts the requests after the last step that has this outcome. The rows are in order of time. */
function countSince(rows: Rows = [], outcome: string): number {
  const last = String(rows.findLast((row) => row['outcome'] === outcome)?.['time'] ?? '')
  return sum(rows.filter((row) => String(row['time']) > last))
}

function sum(rows: Rows): number {
  return rows.reduce((total, { requests }) => total + Number(requests), 0)
}

async function queryByApi(
  { api, request }: Installation,
  spanMs: number,
  by: readonly string[],
  { conditions = [], everyMs = null }: { conditions?: string[]; everyMs?: number | null } = {},
): Promise<ReadonlyMap<string, Rows>> {
  const toMs = api.clock.now()
  const fromMs = toMs - spanMs
  const texts = ['!api:', `!gateway:${SAMPLE_GATEWAY}`, ...conditions]
  const [from, to] = [new Date(fromMs).toISOString(), new Date(toMs).toISOString()]
  const parameters = new URLSearchParams({ from, to, by: by.join() })
  if (everyMs !== null) parameters.set('every', String(everyMs / 1_000))
  for (const text of texts) parameters.append('filter', text)
  const filters = texts.map((text) => filterSchema.parse(text))
  const apis = visibleApis(api, request)
  const query = {
    ...withoutRepeats({ fromMs, toMs, filters, apis }, by),
    by,
    everyMs,
    groupsMax: ROWS_MAX,
  }
  const { caller } = api.authenticator.admitted(request)
  const { rows } = await gatherTotals({ api, caller }, query, parameters.toString())
  return Map.groupBy(rows, (row) => String(row['api']))
}

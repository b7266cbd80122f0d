import type { Mark } from '#extensions/console/web/components/chart-canvas.ts'
import { useLoaded } from '#extensions/console/web/components/hooks.ts'
import { changesText } from '#extensions/console/web/history/changes-text.ts'
import { call, useApi } from '#extensions/console/web/shell/api.ts'
import { href } from '#extensions/console/web/shell/router.ts'
import type { History } from '#shared/api/config.ts'
import type { Totals } from '../contracts.ts'
import { findFilter, isRelevant, listStrings } from './relevance.ts'
import { callQuery, type View } from './view.ts'

const REFRESH = { everyMs: 10_000 }
/** A chart of more APIs shows the changes of all Upstreams, instead of loading the definition of each API. */
const DEFINITIONS_MAX = 20

/** The revisions in the time range of `totals` that concern the traffic of a view. `consumers` have a series of their own. */
export function useMarks(
  view: View,
  totals: Totals | null,
  consumers: readonly string[],
): readonly Mark[] {
  const { filters } = view
  const history = useApi<History>('v1/history?effects=true&limit=100', { on: ['*'] }).data
  const revisions =
    history?.items.filter(({ at }) => totals !== null && at >= totals.from && at <= totals.to) ?? []
  const path = revisions.length === 0 ? null : `v1/analytics?${callQuery(view)}&by=api`
  const rows = useApi<Totals>(path, view.to === '' ? REFRESH : {}).data?.rows ?? []
  const named = [findFilter(filters, 'api'), ...rows.map(({ api }) => api)]
  const apis = [...new Set(named.filter((api) => typeof api === 'string'))].toSorted()
  const consumer = findFilter(filters, 'consumer')
  const paths = [
    ...apis.map((api) => `v1/apis/${encodeURIComponent(api)}`),
    ...(consumer === null ? [] : [`v1/consumers/${encodeURIComponent(consumer)}`]),
  ]
  const isKnown = paths.length <= DEFINITIONS_MAX
  const { data } = useLoaded(
    (signal) => loadReferences(isKnown && path !== null ? paths : [], signal),
    `${revisions[0]?.revision} ${paths.join()}`,
  )
  const subject = { filters, apis, consumers, references: isKnown ? new Set(data) : null }
  return revisions.flatMap(({ at, revision, message, changes }) => {
    const relevant = changes.filter((change) => isRelevant(change, subject))
    if (relevant.length === 0) return []
    return {
      time: Date.parse(at) / 1_000,
      title: `Revision ${revision}: ${message ?? changesText(relevant)}`,
      href: href(['history', String(revision)]),
    }
  })
}

async function loadReferences(paths: readonly string[], signal: AbortSignal) {
  const specs = paths.map((path) =>
    call<{ readonly spec?: unknown }>(`GET ${path}`, { signal }).then(
      ({ spec }) => spec,
      // Records outlast their API.
      (error: unknown) => (signal.aborted ? Promise.reject(error) : null),
    ),
  )
  return listStrings(await Promise.all(specs))
}

import { useApi } from '#extensions/console/web/shell/api.ts'
import type { PageProps } from '#extensions/console/web/shell/extensions.tsx'
import { href } from '#extensions/console/web/shell/router.ts'
import type { RecordFields } from '../contracts.ts'
import { Breakdown } from './breakdown.tsx'
import { AnalyticsOff, Charts } from './charts.tsx'
import { Filters, GroupBy, setTimes } from './filters.tsx'
import { useIsOff } from './use-traffic.ts'
import { parseView } from './view.ts'

/** Traffic by caller, route and error. The URL holds the whole view. */
export function AnalyticsPage({ query }: PageProps) {
  const view = parseView(query, useApi<RecordFields>('v1/analytics/fields').data)
  const isOff = useIsOff()
  return (
    <>
      <div class="title">
        <h1 tabIndex={-1}>Analytics</h1>
        {isOff ? null : (
          <a class="button" href={href(['requests'], { ...query, by: null, sort: null })}>
            Show these requests
          </a>
        )}
      </div>
      {isOff ? (
        <AnalyticsOff />
      ) : (
        <>
          <div class="title">
            <Filters view={view} />
            <GroupBy view={view} />
          </div>
          <section class="panel">
            <Charts view={view} onSelect={setTimes} isGrouped />
            <p class="hint">
              Drag across a chart to zoom in. Select a name in a legend to show only that series.
            </p>
          </section>
          <Breakdown view={view} />
        </>
      )}
    </>
  )
}

import type { Gateway } from '#shared/api/gateways.ts'
import type { PluginLoad } from '#shared/protocols/watch-protocol.ts'
import { formatMs, formatShare } from '../components/format.ts'
import { Table, type Column } from '../components/table.tsx'
import { href } from '../shell/router.ts'

type Props = { readonly gateways: readonly Gateway[]; readonly api?: string }

/** `workers`: of the gateways that report the plugin. */
type Row = PluginLoad & { readonly workers: number }

const ROWS_MAX = 10

/** The plugins that have recently taken the most time on these gateways. With `api`, only those of that API. */
export function PluginTime({ gateways, api }: Props) {
  const reported = gateways.flatMap(({ connected, pluginLoads, workers }) =>
    connected ? pluginLoads.map((each) => ({ ...each, workers: workers || 1 })) : [],
  )
  const sums = new Map<string, Row>()
  for (const row of reported.filter((each) => each.api === (api ?? each.api))) {
    const { msPerSecond = 0, workers = 0 } = sums.get(keyOf(row)) ?? {}
    sums.set(keyOf(row), {
      ...row,
      msPerSecond: msPerSecond + row.msPerSecond,
      workers: workers + row.workers,
    })
  }
  if (sums.size === 0) return null
  const rows = [...sums.values()].sort((a, b) => b.msPerSecond - a.msPerSecond).slice(0, ROWS_MAX)
  return (
    <section class="panel">
      <div class="title">
        <h2>Time in plugins</h2>
        <span class="muted">Last few seconds</span>
      </div>
      <Table
        label="Time in plugins"
        rows={rows}
        columns={api === undefined ? COLUMNS : COLUMNS.slice(1)}
        keyOf={keyOf}
        empty=""
      />
    </section>
  )
}

function keyOf({ api, plugin }: PluginLoad): string {
  return `${api} ${plugin}`
}

const COLUMNS: readonly Column<Row>[] = [
  { id: 'api', title: 'API', cell: ({ api }) => <a href={href(['apis', api])}>{api}</a> },
  { id: 'plugin', title: 'Plugin', cell: ({ plugin }) => plugin },
  {
    id: 'time',
    title: 'Time per second',
    cell: ({ msPerSecond }) => formatMs(msPerSecond),
    isNumber: true,
    isWide: true,
  },
  {
    id: 'share',
    title: 'Share of workers',
    cell: ({ msPerSecond, workers }) => formatShare(msPerSecond, 1_000 * workers),
    isNumber: true,
  },
]

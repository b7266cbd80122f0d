import type { ConsumerUsage } from '#shared/api/consumers.ts'
import { Bar } from '../components/bar.tsx'
import { formatAgo, formatSome } from '../components/format.ts'
import { Waiting } from '../components/notice.tsx'
import { Table, type Column } from '../components/table.tsx'
import { useApi } from '../shell/api.ts'
import { href } from '../shell/router.ts'
import { useCurrency } from '../shell/session.tsx'
import { amountText, limitText } from './limit-text.ts'

type Row = {
  readonly id: number
  /** Null: it counts the requests to all APIs. */
  readonly apis: readonly string[] | null
  readonly name: string
  readonly allowed: string
  readonly limit: number
  /** Null for a rate limit, which only gateways count. */
  readonly used: number | null
  readonly usedText: string
  readonly from: ConsumerUsage['quotas'][number]['from']
  readonly resetsAt?: string | null | undefined
}

const WARNING_SHARE = 0.8

/** The limits and quotas of a Consumer by API, and how much of each quota is used. `apis`: the only ones that it can call. */
export function Usage({
  consumer,
  apis,
}: {
  readonly consumer: string
  readonly apis: readonly string[] | null
}) {
  const path = `v1/consumers/${encodeURIComponent(consumer)}/usage`
  const { data, error } = useApi<ConsumerUsage>(path, {
    on: ['Consumer', 'Plan', 'Api'],
    everyMs: 5_000,
  })
  const currency = useCurrency()
  const isCallable = (row: Row): boolean =>
    apis === null || (row.apis?.some((api) => apis.includes(api)) ?? true)
  return (
    <section class="group">
      <h2>Limits and quotas</h2>
      {data === null ? (
        <Waiting error={error} />
      ) : (
        <Table
          label="Limits and quotas"
          rows={buildRows(data, currency).filter(isCallable)}
          columns={COLUMNS}
          keyOf={({ id }) => String(id)}
          empty="No limits apply to this Consumer."
          sortParameter="limits"
        />
      )}
    </section>
  )
}

function buildRows({ quotas, limits }: ConsumerUsage, currency: string): readonly Row[] {
  return [...quotas, ...limits]
    .map((each, id): Row => {
      const { name, from, only, limit = 0 } = each
      const own =
        ('api' in each ? each.api : undefined) ?? (from.type === 'api' ? from.name : undefined)
      const apis = own === undefined ? only && [...new Set(only.map(({ api }) => api))] : [own]
      const usage = 'usage' in each ? each.usage : null
      // Keys count separately, and the highest count is rejected first.
      const used = usage === null ? null : Math.max(0, ...usage.map((count) => count.used))
      const resetsAt = usage?.[0]?.endsAt
      const allowed = limitText(each, currency)
      const usedText = used === null ? '' : amountText(used, each.count, currency)
      return { id, apis: apis ?? null, name, allowed, limit, used, usedText, from, resetsAt }
    })
    .sort((a, b) => (a.apis?.join() ?? '').localeCompare(b.apis?.join() ?? ''))
}

function computeShare({ used, limit }: Row): number {
  return (used ?? 0) / (limit || 1)
}

const COLUMNS: readonly Column<Row>[] = [
  {
    id: 'api',
    title: 'API',
    cell: ({ apis }) =>
      apis?.length === 1 ? (
        <a href={href(['apis', ...apis])}>{apis}</a>
      ) : (
        formatSome(apis ?? ['All APIs'])
      ),
    sort: ({ apis }) => apis?.join() ?? '',
  },
  { id: 'limit', title: 'Limit', cell: ({ allowed }) => allowed, isText: true },
  {
    id: 'used',
    title: 'Used',
    cell: ({ usedText }) => usedText,
    sort: computeShare,
    isNumber: true,
  },
  {
    id: 'share',
    title: 'Share',
    cell: (row) =>
      row.used === null ? null : (
        <Bar
          share={computeShare(row)}
          tone={
            computeShare(row) >= 1 ? 'bad' : computeShare(row) >= WARNING_SHARE ? 'warning' : ''
          }
        />
      ),
    isWide: true,
  },
  {
    id: 'resets',
    title: 'Resets',
    cell: ({ resetsAt }) => (resetsAt ? formatAgo(resetsAt) : ''),
    isWide: true,
  },
  { id: 'name', title: 'Name', cell: ({ name }) => name, isWide: true },
  {
    id: 'from',
    title: 'Set by',
    cell: ({ from }) =>
      from.type === 'plan' ? (
        <a href={href(['plans', from.name])}>Plan {from.name}</a>
      ) : from.type === 'api' ? (
        'API'
      ) : (
        'Consumer'
      ),
    isWide: true,
  },
]

import type { ConsumerUsage } from '../../shared/api/consumers.ts'
import { formatAgo, formatCount } from '../components/format.ts'
import { Notice, Waiting } from '../components/notice.tsx'
import { useApi } from '../shell/api.ts'

type Source = ConsumerUsage['quotas'][number]['from']
type Count = Pick<ConsumerUsage['quotas'][number]['usage'][number], 'key' | 'used' | 'left'>

/** Limits and quotas of a Consumer, and what is left of them. */
export function Usage({ consumer }: { readonly consumer: string }) {
  const path = `v1/consumers/${encodeURIComponent(consumer)}/usage`
  const { data, error } = useApi<ConsumerUsage>(path, {
    on: ['Consumer', 'Plan', 'Api'],
    everyMs: 5_000,
  })
  return (
    <section class="group">
      <h2>Limits and quotas</h2>
      {data === null ? <Waiting error={error} /> : <Meters {...data} />}
    </section>
  )
}

function Meters({ quotas, limits, silent }: ConsumerUsage) {
  if (quotas.length + limits.length === 0) {
    return <p class="muted">No limits apply from the Consumer, its Plans or its APIs.</p>
  }
  return (
    <>
      {silent.length === 0 ? null : (
        <Notice type="warning">
          Not included, because they are not responding:{' '}
          {silent.map(({ gateway }) => gateway).join(', ')}
        </Notice>
      )}
      <ul class="meters">
        {quotas.map(({ name, limit, period, from, usage }) => {
          const used = sum(usage)
          const [first] = usage
          return (
            <li key={`${name} ${sourceText(from)}`} class="panel">
              <strong>{name}</strong>
              <Meter label={name} used={used} limit={limit} />
              <span>
                {formatCount(used)} of {formatCount(limit)}
                {period === undefined ? '' : ` a ${period}`} used
              </span>
              <span class="muted">
                {sourceText(from)}
                {first?.endsAt ? `, resets ${formatAgo(first.endsAt)}` : ''}
              </span>
            </li>
          )
        })}
        {limits.map(({ name, limit, count, windowMs, from, usage }) => (
          <li key={`${name} ${sourceText(from)}`} class="panel">
            <strong>{name}</strong>
            {limit === undefined || usage === null ? null : (
              <Meter label={name} used={highest(usage)} limit={limit} />
            )}
            <span>{limitText({ limit, count, windowMs }, usage)}</span>
            <span class="muted">{sourceText(from)}</span>
          </li>
        ))}
      </ul>
    </>
  )
}

function Meter(props: { readonly label: string; readonly used: number; readonly limit: number }) {
  const { label, used, limit } = props
  return (
    <meter
      aria-label={`${label}: used`}
      min={0}
      max={Math.max(1, limit)}
      high={limit * 0.8}
      value={used}
    />
  )
}

function limitText(
  {
    limit,
    count = 'requests',
    windowMs,
  }: { limit: number | undefined; count: string | undefined; windowMs: number | undefined },
  usage: readonly Count[] | null,
): string {
  if (limit === undefined) return 'unlimited'
  const window = windowMs === undefined ? ' at a time' : ` in ${windowMs / 1_000} s`
  if (usage === null) return `${formatCount(limit)} ${count}${window}`
  return `${formatCount(highest(usage))} of ${formatCount(limit)} ${count}${window}`
}

function sum(usage: readonly Count[]): number {
  return usage.reduce((total, { used }) => total + used, 0)
}

/** Gateways count separately, and the one with the highest count rejects first. */
function highest(usage: readonly Count[]): number {
  return usage.reduce((most, { used }) => Math.max(most, used), 0)
}

function sourceText(from: Source): string {
  return from.type === 'consumer'
    ? 'its own'
    : `from ${from.type === 'plan' ? 'Plan' : 'Api'} ${from.name}`
}

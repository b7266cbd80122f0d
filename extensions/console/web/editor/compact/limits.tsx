import { asObject } from '#shared/text/json.ts'
import { parseDuration } from '#shared/text/duration.ts'
import { windowText } from '../../consumers/limit-text.ts'
import { useCurrency } from '../../shell/session.tsx'
import type { Control } from './compact-form.tsx'
import { choice, control, number, rows, text } from './controls.tsx'

const WINDOWS = ['1s', '10s', '1m', '5m', '15m', '1h', '1d']

const WINDOW = control(
  'window',
  { label: 'Per', size: 'small', isPartial: true },
  (value) => typeof value === 'string',
  ({ input, value, set }) => {
    const chosen = typeof value === 'string' ? value : ''
    const others = WINDOWS.filter((each) => parseDuration(each) !== parseDuration(chosen))
    return (
      <select {...input} value={chosen} onChange={({ currentTarget }) => set(currentTarget.value)}>
        {[...others, chosen]
          .toSorted((a, b) => (parseDuration(a) ?? 0) - (parseDuration(b) ?? 0))
          .map((each) => (
            <option key={each} value={each}>
              {windowText(each)}
            </option>
          ))}
      </select>
    )
  },
)

const COST = number('limit', { label: 'Cost' })
const NAME = text('name', { label: 'Name', size: 'small' })

/** The amount is labeled with what it counts. */
const AMOUNTS = [
  when(number('limit', { label: 'Requests' }), ({ count = 'requests' }) => count === 'requests'),
  when(number('limit', { label: 'Tokens' }), ({ count }) => String(count).endsWith('tokens')),
  when(COST, ({ count }) => count === 'query-cost'),
  when({ ...COST, render: (props) => <Budget {...props} /> }, ({ count }) => count === 'cost'),
]

function Budget(props: Parameters<Control['render']>[0]) {
  return <>{number('limit', { label: `Cost in ${useCurrency()}` }).render(props)}</>
}

/** The rate limits of a route, an API, a Plan or a Consumer. */
export const LIMITS = rows('limits', {
  noun: 'limit',
  create: (others) => ({ name: freeName('requests', others), limit: 600, window: '1m' }),
  controls: [
    ...[
      ...AMOUNTS,
      when(WINDOW, ({ algorithm }) => algorithm !== 'concurrency'),
      choice(
        'by',
        { label: 'For each', size: 'small', isPartial: true },
        {
          consumer: 'consumer',
          key: 'key',
          ip: 'IP address',
          route: 'route',
          api: 'API',
          model: 'model',
        },
      ),
      choice(
        'scope',
        { label: 'Counted', size: 'small', isPartial: true },
        { gateway: 'per gateway', cluster: 'cluster-wide' },
      ),
    ].map((each) => when(each, ({ unlimited }) => unlimited !== true)),
    NAME,
  ],
})

/** The quotas of a route, an API, a Plan or a Consumer. */
export const QUOTAS = rows('quotas', {
  noun: 'quota',
  create: (others) => ({ name: freeName('quota', others), limit: 100_000, period: 'month' }),
  controls: [
    ...AMOUNTS,
    when(
      choice(
        'period',
        { label: 'Per', size: 'small', isRequired: true, isPartial: true },
        {
          hour: 'hour',
          day: 'day',
          week: 'week',
          month: 'month',
          year: 'year',
          forever: 'lifetime',
        },
      ),
      ({ every }) => every === undefined,
    ),
    choice(
      'by',
      { label: 'For each', size: 'small', isPartial: true },
      { consumer: 'consumer', key: 'key' },
    ),
    NAME,
  ],
})

/** Shows a control only if the other fields allow it. */
function when(
  inner: Control,
  applies: (siblings: Parameters<Control['fits']>[1]) => boolean,
): Control {
  return { ...inner, fits: (value, siblings) => applies(siblings) && inner.fits(value, siblings) }
}

function freeName(base: string, others: readonly unknown[]): string {
  const taken = new Set(others.map((each) => asObject(each)['name']))
  const names = Array.from({ length: others.length + 1 }, (_, at) =>
    at === 0 ? base : `${base}-${at + 1}`,
  )
  return names.find((name) => !taken.has(name)) ?? base
}

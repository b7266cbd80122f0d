import { setTimeout as pause } from 'node:timers/promises'
import { CONTROL_OPTION, withClient } from '#cli/client/client-options.ts'
import type { ControlClient } from '#cli/client/control-client.ts'
import { defineCommand, type Screen, type Terminal } from '#shared/registry/command.ts'
import { EXIT } from '#shared/registry/exit-codes.ts'
import { describeError } from '#shared/base/errors.ts'
import { describeSample } from '../sample/label.ts'
import { renderTotals } from './render.ts'
import { completeGroups, missingNote, SELECTION_OPTIONS, selectionQuery } from './selection.ts'
import { ANALYTICS, type Totals } from '../contracts.ts'

/** The time window that the page covers, in seconds. */
const SPAN_SECONDS = 60
const REFRESH_MS = 2_000
/** Lines of the page that are not groups. */
const OTHER_LINES = 5
const PLAIN_ROWS = 20
/** Nodes return the busiest groups. Other orders are chosen from this many of them. */
const SORTED_GROUPS_MAX = 1_000

/** The value by which each order sorts, largest first. The first letter of its name selects it. */
const ORDERS = { requests: 'requests', errors: 'errors', latency: 'p95Ms' } as const
const ORDER_NAMES = ['requests', 'errors', 'latency'] as const
const KEYS = 'r requests, e errors, l latency, q quit'

/** `raftway traffic top`: what gateways serve right now. */
export const TOP_COMMANDS = [
  defineCommand({
    usage: 'traffic top',
    summary: 'Watch the busiest APIs, consumers or paths live',
    examples: [
      ['raftway traffic top', 'The busiest APIs of the last minute'],
      [
        'raftway traffic top --sort errors',
        'Failing APIs first; the keys r, e and l change the order',
      ],
      ['raftway traffic top --by consumer,api --filter status:429', 'Who is being rate limited'],
    ],
    positionals: {},
    options: {
      by: {
        type: 'string',
        default: 'api',
        completes: completeGroups,
        describe: 'fields of access records, separated by commas; see `raftway traffic stats`',
      },
      sort: {
        type: 'string',
        choices: ORDER_NAMES,
        default: 'requests',
        describe: 'the first order; latency is the 95th percentile',
      },
      filter: SELECTION_OPTIONS.filter,
      ...CONTROL_OPTION,
    },
    run: async (args, terminal) => {
      const ended = new AbortController()
      const page: Page = {
        by: args.by,
        filter: args.filter,
        sort: args.sort,
        changed: new AbortController(),
      }
      const screen = terminal.openScreen((key) => {
        if (key === 'q' || key === 'Q' || key === '\u0003') ended.abort()
        const sort = ORDER_NAMES.find((name) => name[0] === key.toLowerCase())
        if (sort === undefined) return
        page.sort = sort
        page.changed.abort()
      })
      try {
        await withClient(
          args,
          screen === null ? terminal : { env: terminal.env, log: () => {} },
          async (client) => {
            if (screen === null) terminal.out(await readPage(client, page, plainScreen(terminal)))
            else await follow(client, page, { screen, terminal, stop: ended.signal })
          },
        )
      } finally {
        screen?.close()
      }
      return EXIT.ok
    },
  }),
]

type Page = {
  readonly by: string
  readonly filter: readonly string[] | undefined
  sort: keyof typeof ORDERS
  /** Aborted when a key changes the order, so that the page is refreshed at once. */
  changed: AbortController
}

/** The space available for a page. */
type ScreenSize = {
  readonly rows: number
  readonly width: number | null
  readonly hasColour: boolean
}

function plainScreen({ hasColour }: Terminal): ScreenSize {
  return { rows: PLAIN_ROWS, width: null, hasColour }
}

/** Shows the page until `stop`. A brief node outage does not end it. */
async function follow(
  client: ControlClient,
  page: Page,
  around: { readonly screen: Screen; readonly terminal: Terminal; readonly stop: AbortSignal },
): Promise<void> {
  const { screen, terminal, stop } = around
  let hasShown = false
  while (!stop.aborted) {
    const { sort } = page
    page.changed = new AbortController()
    const { columns, rows } = screen.size
    const room = { rows: rows - OTHER_LINES, width: columns, hasColour: terminal.hasColour }
    try {
      const text = await readPage(client, page, room)
      // The user may have ended it in the meantime.
      if (!stop.aborted) screen.show(`${text}\nSorted by ${sort}. Keys: ${KEYS}`)
      hasShown = true
    } catch (error) {
      // An error in the options would persist.
      if (!hasShown) throw error
      screen.show(`${describeError(error)}\nTrying again. Press q to quit`)
    }
    const signal = AbortSignal.any([stop, page.changed.signal])
    await pause(REFRESH_MS, undefined, { signal }).catch(() => {})
  }
}

async function readPage(
  client: ControlClient,
  { by, filter, sort }: Page,
  { rows, width, hasColour }: ScreenSize,
): Promise<string> {
  const query = { ...selectionQuery({ since: `${SPAN_SECONDS}s`, until: undefined, filter }) }
  const ask = (more: Readonly<Record<string, string | number>>): Promise<Totals> =>
    client.call(ANALYTICS.getAnalytics, { query: { ...query, ...more } })
  const shown = Math.max(1, rows)
  const limit = sort === 'requests' ? shown : SORTED_GROUPS_MAX
  const [all, groups] = await Promise.all([ask({}), ask({ by, limit })])
  const sorted = groups.rows.toSorted((a, b) => b[ORDERS[sort]] - a[ORDERS[sort]]).slice(0, shown)
  const options = { hasColour, seconds: SPAN_SECONDS, ...(width === null ? {} : { width }) }
  const fields = by.split(',').filter((field) => field !== '')
  const isPartial = sort !== 'requests' && groups.rows.length === limit
  const note = missingNote(groups.missing) ?? (isPartial ? `among the ${limit} busiest` : null)
  return [
    `${summary(all)}\n`,
    ...(all.sampleUntil === undefined ? [] : [`${describeSample(all.sampleUntil)}\n`]),
    ...(note === null ? [] : [`${note}\n`]),
    `\n${groups.rows.length === 0 ? '' : renderTotals({ rows: sorted }, fields, options)}`,
  ].join('')
}

function summary({ rows: [total], to }: Totals): string {
  const time = to.slice(11, 19)
  if (total === undefined) return `${time}  no requests in the last minute`
  const { requests, errors, p95Ms } = total
  const rate = (requests / SPAN_SECONDS).toFixed(1)
  const share = ((100 * errors) / requests).toFixed(1)
  return `${time}  ${rate} requests/s, ${share} % errors, p95 ${Math.round(p95Ms)} ms, over the last minute`
}

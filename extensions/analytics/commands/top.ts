import { setTimeout as pause } from 'node:timers/promises'
import { CONTROL_OPTION, withClient } from '../../../cli/client-options.ts'
import type { ControlClient } from '../../../cli/client.ts'
import { defineCommand, type Screen, type Terminal } from '../../../shared/command/command.ts'
import { EXIT } from '../../../shared/command/exit-codes.ts'
import { describeError } from '../../../shared/errors.ts'
import { renderTotals } from './render.ts'
import { missingNote, SELECTION_OPTIONS, selectionQuery } from './selection.ts'
import { ANALYTICS, type Totals } from '../contracts.ts'

/** The time window that the page covers, in seconds. */
const SPAN_SECONDS = 60
const REFRESH_MS = 2_000
/** Lines of the page that are not groups. */
const OTHER_LINES = 5
const PLAIN_ROWS = 20

/** `raftway top`: what gateways serve right now. */
export const TOP_COMMANDS = [
  defineCommand({
    usage: 'top',
    summary: 'Watch the busiest APIs, consumers or paths live; q quits',
    examples: [
      ['raftway top', 'The busiest APIs of the last minute'],
      ['raftway top --by consumer,api --filter status:429', 'Who is being rate limited'],
    ],
    positionals: {},
    options: {
      by: {
        type: 'string',
        default: 'api',
        describe: 'fields of access records, separated by commas; see `raftway stats`',
      },
      filter: SELECTION_OPTIONS.filter,
      ...CONTROL_OPTION,
    },
    run: async (args, terminal) => {
      const ended = new AbortController()
      const screen = terminal.openScreen((key) => {
        if (key === 'q' || key === 'Q' || key === '\u0003') ended.abort()
      })
      const page = { by: args.by, filter: args.filter }
      try {
        await withClient(args, screen === null ? terminal : { say: () => {} }, async (client) => {
          if (screen === null) terminal.out(await readPage(client, page, plainScreen(terminal)))
          else await follow(client, page, { screen, terminal, stop: ended.signal })
        })
      } finally {
        screen?.close()
      }
      return EXIT.ok
    },
  }),
]

type Page = { readonly by: string; readonly filter: readonly string[] | undefined }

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
    const { columns, rows } = screen.size
    const room = { rows: rows - OTHER_LINES, width: columns, hasColour: terminal.hasColour }
    try {
      const text = await readPage(client, page, room)
      // The user may have ended it in the meantime.
      if (!stop.aborted) screen.show(`${text}\nq ends`)
      hasShown = true
    } catch (error) {
      // An error in the options would persist.
      if (!hasShown) throw error
      screen.show(`${describeError(error)}\nTrying again. q ends`)
    }
    await pause(REFRESH_MS, undefined, { signal: stop }).catch(() => {})
  }
}

async function readPage(
  client: ControlClient,
  { by, filter }: Page,
  { rows, width, hasColour }: ScreenSize,
): Promise<string> {
  const query = { ...selectionQuery({ since: `${SPAN_SECONDS}s`, until: undefined, filter }) }
  const ask = (more: Readonly<Record<string, string | number>>): Promise<Totals> =>
    client.call(ANALYTICS.getAnalytics, { query: { ...query, ...more } })
  const [all, groups] = await Promise.all([ask({}), ask({ by, limit: Math.max(1, rows) })])
  const options = { hasColour, seconds: SPAN_SECONDS, ...(width === null ? {} : { width }) }
  const fields = by.split(',').filter((field) => field !== '')
  const note = missingNote(groups.missing)
  return [
    `${summary(all)}\n`,
    ...(note === null ? [] : [`${note}\n`]),
    `\n${groups.rows.length === 0 ? '' : renderTotals(groups, fields, options)}`,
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

import { CONTROL_OPTION, withClient } from '#cli/client/client-options.ts'
import type { DiffReport } from '#cli/diff-reports.ts'
import { renderTable } from '#cli/render/table.ts'
import { defineCommand } from '#shared/registry/command.ts'
import { EXIT } from '#shared/registry/exit-codes.ts'
import { UsageError } from '#cli/command/failures.ts'
import { OUTPUT_OPTION, printable, printJson } from '#cli/command/output.ts'
import { ANALYTICS, EFFECTS, UNUSED_MAX, type Impact } from '../contracts.ts'
import { amount, describeEffect, describeImpact, describeOpened } from '../impact/wording.ts'
import { judgeImpact, parseFailOn } from './fail-on.ts'
import { missingNote, momentText, SELECTION_OPTIONS } from './selection.ts'

/** A month of records may take this long. */
const WAIT_MS = 120_000
/** Other kinds do not decide what happens to a request, so their secrets need not be sent. */
const KINDS = ['Api', 'Upstream', 'Defaults', 'Stream', 'Plan', 'Consumer']

/** `raftway diff --impact`. */
export const IMPACT_REPORT: DiffReport = {
  options: {
    impact: {
      type: 'boolean',
      describe: 'show what the files would do to the recorded requests; needs analytics',
    },
    since: {
      type: 'string',
      describe: 'with --impact, how far back: 15m, 7d, or a time; default 24h',
    },
    'fail-on': {
      type: 'list',
      describe: `with --impact, exit 3 only for these effects, separated by commas: ${EFFECTS.join(', ')}`,
    },
  },
  examples: [
    ['raftway diff -f definitions/ --impact', 'Which requests would the change affect?'],
    [
      'raftway diff -f definitions/ --impact --fail-on unrouted,unprotected',
      'Fail a pipeline only for harmful changes',
    ],
  ],
  prepare({ impact, since, from, 'fail-on': failOn }) {
    const listed = Array.isArray(failOn) ? parseFailOn(failOn) : null
    if (impact !== true && listed !== null) throw new UsageError('--fail-on needs --impact')
    if (impact !== true) return null
    if (from !== undefined) throw new UsageError('--impact needs files: use -f, not revisions')
    return async (client, all, uncompared) => {
      const operations = all.filter(({ kind }) => KINDS.includes(kind))
      const body = { operations, from: typeof since === 'string' ? momentText(since) : undefined }
      const found = await client.call(ANALYTICS.previewImpact, { body, waitMs: WAIT_MS })
      const note = `Unknown: the effect of new values in these Secrets, which cannot be compared: ${uncompared.join(', ')}\n`
      const json = { impact: uncompared.length === 0 ? found : { ...found, uncompared } }
      const text = impactText(found) + (uncompared.length === 0 ? '' : note)
      if (listed === null) return { json, text }
      const { result, ...verdict } = judgeImpact(found, listed)
      return { json: { ...json, failOn: result }, text, verdict }
    }
  },
}

function impactText(impact: Impact): string {
  const rows = impact.effects.map(describeEffect)
  const digits = (what: string): number => what.indexOf(' ')
  const countWidth = Math.max(...rows.map(({ what }) => digits(what)))
  const whats = rows.map(({ what }) => ' '.repeat(countWidth - digits(what)) + what)
  const whatWidth = Math.max(...whats.map(({ length }) => length))
  const whereWidth = Math.max(...rows.map(({ where }) => where.length))
  const lines = rows.map(({ where, who }, at) =>
    printable(`  ${whats[at]?.padEnd(whatWidth)}   ${where.padEnd(whereWidth)}   ${who}`).trimEnd(),
  )
  const note = missingNote(impact.missing)
  const notes = [
    ...(note === null ? [] : [`(${note})`]),
    ...describeOpened(impact).map((line) => printable(line)),
  ]
  return [describeImpact(impact), ...lines, ...notes, ''].join('\n')
}

/** `raftway traffic unused`. */
export const UNUSED_COMMANDS = [
  defineCommand({
    usage: 'traffic unused',
    summary: 'List the routes and keys that no recorded request has used',
    examples: [['raftway traffic unused --since 7d', 'What has nobody used for a week?']],
    positionals: {},
    options: {
      since: { ...SELECTION_OPTIONS.since, default: '30d' },
      ...CONTROL_OPTION,
      ...OUTPUT_OPTION,
    },
    run: async (args, terminal) => {
      const query = { from: momentText(args.since) }
      const found = await withClient(args, terminal, (client) =>
        client.call(ANALYTICS.listUnused, { query, waitMs: WAIT_MS }),
      )
      if (args.output === 'json') {
        printJson(terminal, found)
        return EXIT.ok
      }
      const routes = found.routes.map(({ api, path, methods }) => [
        api,
        path,
        methods?.join() ?? 'any',
      ])
      const keys = found.keys.map(({ consumer, key, createdAt = '' }) => [consumer, key, createdAt])
      const tables = [
        ...(routes.length > 0 ? [renderTable(['API', 'ROUTE', 'METHODS'], routes)] : []),
        ...(keys.length > 0 ? [renderTable(['CONSUMER', 'KEY', 'CREATED'], keys)] : []),
      ]
      terminal.out(tables.join('\n'))
      const counts = `${amount(routes.length, 'route')} and ${amount(keys.length, 'key')}`
      terminal.log(`${counts} unused in ${amount(found.requests, 'recorded request')}`)
      if (found.more === true) terminal.log(`only the first ${UNUSED_MAX} of each are listed`)
      const note = missingNote(found.missing)
      if (note !== null) terminal.log(note)
      return EXIT.ok
    },
  }),
]

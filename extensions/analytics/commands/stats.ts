import { CONTROL_OPTION, withClient } from '#cli/client/client-options.ts'
import type { Section } from '#cli/commands/describe.ts'
import { defineCommand } from '#shared/registry/command.ts'
import { EXIT } from '#shared/registry/exit-codes.ts'
import { printJson, OUTPUT_OPTION } from '#cli/command/output.ts'
import { readDuration } from '#cli/start/option-values.ts'
import { renderTotals } from './render.ts'
import { completeGroups, missingNote, SELECTION_OPTIONS, selectionQuery } from './selection.ts'
import { describeSample } from '../sample/label.ts'
import { ANALYTICS } from '../contracts.ts'

/** `raftway traffic stats`: counts requests, errors, bytes and durations. */
export const STATS_COMMANDS = [
  defineCommand({
    usage: 'traffic stats',
    group: 'Show counts, durations and single requests',
    section: 'Troubleshooting',
    summary: 'Count requests, errors and durations, from the records of all nodes',
    examples: [
      ['raftway traffic stats', 'The last hour, by API'],
      ['raftway traffic stats --by consumer --since 7d --filter api:petstore', 'Who calls an API'],
      ['raftway traffic stats --by path,status --filter outcome:failed', 'What fails'],
      ['raftway traffic stats --by team,model --since 30d', 'Tokens and cost of calls to models'],
      ['raftway traffic stats --by "" --every 1m --since 15m', 'One row per minute'],
    ],
    positionals: {},
    options: {
      by: {
        type: 'string',
        default: 'api',
        completes: completeGroups,
        describe:
          'fields of access records, separated by commas, such as api, route, consumer, credential, status, code, method, path, client, gateway, group, country or userAgent',
      },
      every: { type: 'string', describe: 'one row per time step, such as 1m or 1h' },
      limit: { type: 'number', default: 20, describe: 'the groups with the most requests' },
      ...SELECTION_OPTIONS,
      ...CONTROL_OPTION,
      ...OUTPUT_OPTION,
    },
    run: async (args, terminal) => {
      const { by, limit } = args
      const every =
        args.every === undefined ? undefined : readDuration('--every', args.every) / 1_000
      const query = { ...selectionQuery(args), by, every, limit }
      const [totals, known] = await withClient(
        args,
        terminal,
        async (client) =>
          [
            await client.call(ANALYTICS.getAnalytics, { query }),
            await client.call(ANALYTICS.listRecordFields, {}),
          ] as const,
      )
      if (args.output === 'json') {
        printJson(terminal, totals)
        return EXIT.ok
      }
      const note = missingNote(totals.missing)
      if (note !== null) terminal.log(note)
      if (totals.sampleUntil !== undefined) terminal.log(describeSample(totals.sampleUntil))
      const fields = by.split(',').filter((field) => field !== '')
      const options = { hasColour: terminal.hasColour, seconds: null, totals: known.totals }
      if (totals.rows.length === 0) terminal.log('no requests in this period')
      else terminal.out(renderTotals(totals, fields, options))
      if (totals.more === true) terminal.log(`there are more; show them with --limit`)
      return EXIT.ok
    },
  }),
]

/** The section of `raftway describe`: the requests of an API or a Consumer, by their outcome. */
export const describeTraffic: Section['read'] = async ({ client, terminal, kind, definition }) => {
  if (kind !== 'Api' && kind !== 'Consumer') return null
  const by = [...(kind === 'Api' ? [] : ['api']), 'status', 'code']
  const filter = [`${kind.toLowerCase()}:${definition.name}`]
  const totals = await client.call(ANALYTICS.getAnalytics, {
    query: { from: '-1h', by: by.join(), filter, limit: 10 },
  })
  const table =
    totals.rows.length === 0
      ? 'no requests\n'
      : renderTotals(totals, by, { hasColour: terminal.hasColour, seconds: null })
  const note = missingNote(totals.missing)
  return { json: totals, text: note === null ? table : `${table}${note}\n` }
}

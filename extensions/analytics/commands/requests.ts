import { formatStatus } from '../format-status.ts'
import { createWriteStream } from 'node:fs'
import { rename, rm } from 'node:fs/promises'
import { extname } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { CONTROL_OPTION, withClient, callOnce } from '#cli/client/client-options.ts'
import { defineCommand, type Terminal } from '#shared/registry/command.ts'
import { EXIT } from '#shared/registry/exit-codes.ts'
import { UsageError } from '#cli/command/failures.ts'
import { printable, printJson, OUTPUT_OPTION } from '#cli/command/output.ts'
import { colours } from '#cli/command/colour.ts'
import { renderTable } from '#cli/render/table.ts'
import { COPY } from './copy.ts'
import { followRequests, type ListedRecord } from './follow.ts'
import { missingNote, SELECTION_OPTIONS, selectionQuery } from './selection.ts'
import { describeSample, SAMPLE_GATEWAY } from '../sample/label.ts'
import { ANALYTICS } from '../contracts.ts'
import { checkPaths } from '#cli/command/local-paths.ts'

/** How long nodes may prepare an export. */
const EXPORT_MS_MAX = 15 * 60_000

const SAVE = defineCommand({
  usage: 'traffic requests save <file>',
  summary: 'Save requests as CSV, JSON lines or Parquet, depending on the file extension',
  examples: [
    [
      'raftway traffic requests save requests.csv --since 1d',
      'All requests of the last day, oldest first',
    ],
    [
      'raftway traffic requests save petstore.parquet --filter api:petstore',
      'For DuckDB or pandas',
    ],
  ],
  positionals: { file: { describe: 'ends with .csv, .jsonl or .parquet', required: true } },
  options: { ...SELECTION_OPTIONS, ...CONTROL_OPTION },
  run: async (args, terminal) => {
    const { file } = args
    const format = ANALYTICS.exportRequests.query.format.safeParse(extname(file).slice(1)).data
    if (format === undefined) throw new UsageError(`${file} must end with .csv, .jsonl or .parquet`)
    const query = { ...selectionQuery(args), format }
    const part = `${file}.part`
    checkPaths([file, part])
    const missing = await withClient(args, terminal, (client) =>
      terminal.progress.aside(
        () => `saving ${file}`,
        async () => {
          const response = await client.openStream(ANALYTICS.exportRequests, {
            query,
            waitMs: EXPORT_MS_MAX,
          })
          await pipeline(response, createWriteStream(part)).catch(async (error: unknown) => {
            await rm(part, { force: true })
            throw error
          })
          await rename(part, file)
          // Names of nodes, or nothing.
          return [response.headers['raftway-missing'] ?? []].flat()
        },
      ),
    )
    terminal.log(`${file} saved`)
    const note = missingNote(missing)
    if (note !== null) terminal.log(note)
    return EXIT.ok
  },
})

const FORGET = defineCommand({
  usage: 'traffic requests forget <consumer>',
  summary: 'Delete the access records of a consumer on all nodes',
  examples: [['raftway traffic requests forget ada', 'Permanently deletes everything up to now']],
  positionals: { consumer: { describe: 'name of the Consumer', required: true } },
  options: { ...CONTROL_OPTION, ...OUTPUT_OPTION },
  run: async (args, terminal) => {
    const forgotten = await callOnce(args, terminal, ANALYTICS.forgetConsumer, {
      params: { name: args.consumer },
    })
    const { later } = forgotten
    if (args.output === 'json') printJson(terminal, forgotten)
    else terminal.out(`the records of ${args.consumer} are deleted\n`)
    if (later.length > 0) terminal.log(`${later.join(' and ')} will delete them after reconnecting`)
    return EXIT.ok
  },
})

const LIST = defineCommand({
  usage: 'traffic requests',
  summary: 'List individual requests, newest first',
  examples: [
    ['raftway traffic requests --filter outcome:failed', 'Failures in the last hour'],
    ["raftway traffic requests --filter 'wouldRefuse:*'", 'What `enforce: false` has let pass'],
    [
      'raftway traffic requests --follow --filter api:petstore',
      'New requests as they arrive, until Ctrl-C',
    ],
    [
      'raftway traffic requests --filter consumer:ada --limit 100 -o json',
      'All fields, for a program',
    ],
  ],
  positionals: {},
  options: {
    limit: { type: 'number', default: 20, describe: 'at most this many' },
    follow: {
      type: 'boolean',
      describe: 'keep printing new requests, oldest first; with -o json, one per line',
    },
    ...SELECTION_OPTIONS,
    ...CONTROL_OPTION,
    ...OUTPUT_OPTION,
  },
  run: async (args, terminal) => {
    const query = { ...selectionQuery(args), limit: args.limit }
    if (args.follow === true) {
      if (args.until !== undefined) throw new UsageError('--follow has no end: omit --until')
      const lineOf = (item: ListedRecord): string =>
        args.output === 'json'
          ? JSON.stringify(item)
          : printable(formatRow(item, listColumns([item]), terminal).join('  '))
      const show = (items: readonly ListedRecord[]): void => {
        for (const item of items) terminal.out(`${lineOf(item)}\n`)
      }
      await withClient(args, terminal, (client) =>
        followRequests(client, { ...query, show }, terminal),
      )
      return EXIT.ok
    }
    const found = await callOnce(args, terminal, ANALYTICS.listRequests, { query })
    if (args.output === 'json') {
      printJson(terminal, found)
      return EXIT.ok
    }
    const note = missingNote(found.missing)
    if (note !== null) terminal.log(note)
    if (found.sampleUntil && found.items.some(({ gateway }) => gateway === SAMPLE_GATEWAY))
      terminal.log(describeSample(found.sampleUntil))
    const head = listColumns(found.items)
    const rows = found.items.map((item) => formatRow(item, head, terminal))
    if (rows.length === 0) terminal.log('no requests in this period')
    // An id or a reason is useless if it is cut off at the edge of the terminal.
    else terminal.out(renderTable(head, rows, Infinity))
    return EXIT.ok
  },
})

function codeText(code: unknown, wouldRefuse: unknown): string | null {
  const codes = [code, typeof wouldRefuse === 'string' && `would refuse: ${wouldRefuse}`]
  return codes.filter((each) => typeof each === 'string').join(', ') || null
}

function listColumns(items: readonly ListedRecord[]): readonly string[] {
  const hasCalls = items.some((item) => item['callerService'] || item['calledService'])
  const services = hasCalls ? ['CALLER', 'SERVICE'] : []
  return [
    'TIME',
    'STATUS',
    'METHOD',
    'PATH',
    'MS',
    ...services,
    'API',
    'CONSUMER',
    'CODE',
    'ID',
    'REASON',
  ]
}

function formatRow(
  item: ListedRecord,
  head: readonly string[],
  terminal: Terminal,
): readonly (string | number)[] {
  const { red, yellow } = colours(terminal)
  const { time, outcome, method, path, durationMs, api, consumer, code, requestId, reason } = item
  const status = formatStatus(item)
  const shown = outcome === 'failed' ? red(status) : outcome === 'refused' ? yellow(status) : status
  const codes = codeText(code, item['wouldRefuse'])
  const services = head.includes('SERVICE') ? [item['callerService'], item['calledService']] : []
  const request = [time, shown, method, path, durationMs, ...services]
  return [...request, api, consumer, codes, requestId, reason].map((cell) => cell ?? '-')
}

/** `raftway traffic requests …`: shows, saves, deletes and copies access records. */
export const REQUESTS_COMMANDS = [SAVE, FORGET, COPY, LIST]

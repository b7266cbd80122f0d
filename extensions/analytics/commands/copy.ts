import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { toFlags, readFlags, refuseOptions } from '#cli/start/option-values.ts'
import { defineCommand } from '#shared/registry/command.ts'
import { EXIT } from '#shared/registry/exit-codes.ts'
import { UsageError } from '#cli/command/failures.ts'
import { RaftwayError, type Issue } from '#shared/base/errors.ts'
import { readOptions, type OptionTable } from '#shared/process/options.ts'
import { ACCESS_OPTIONS, buildAccess, parseAddress, URL_FORM } from '../clickhouse/settings.ts'

/** The same flags and variables as those of the node. */
const OPTIONS = {
  dataDir: { type: 'text', default: './raftway-data', description: 'data directory of the node' },
  analytics: { type: 'text', parse: parseAddress, description: `where to copy to: ${URL_FORM}` },
  ...ACCESS_OPTIONS,
} as const satisfies OptionTable

/** `raftway traffic requests copy`: copies the records in a node's data directory to ClickHouse. */
export const COPY = defineCommand({
  usage: 'traffic requests copy',
  summary:
    "Copy the records in a node's data directory to ClickHouse; safe to interrupt and repeat",
  examples: [
    [
      'raftway traffic requests copy --data-dir /var/lib/raftway --analytics clickhouse://clickhouse',
      'On each node, after it has restarted with the same --analytics',
    ],
  ],
  positionals: {},
  options: toFlags(OPTIONS),
  run: async (args, terminal) => {
    const issues: Issue[] = []
    const { dataDir, analytics, ...files } = readOptions(OPTIONS, readFlags(OPTIONS, args), issues)
    if (issues.length > 0)
      refuseOptions(OPTIONS)(new RaftwayError('INVALID_REQUEST', '', { issues }))
    if (analytics === null) throw new UsageError(`--analytics is required: ${URL_FORM}`)
    const dir = join(dataDir, 'analytics')
    if (!existsSync(join(dir, 'live.duckdb')))
      throw new UsageError(`${dir} has no access records: use the --data-dir of the node`)
    const { copyRecords } = await import('../clickhouse/copy.ts')
    const { describeConnectionError } = await import('../clickhouse/connection.ts')
    let copied = 0
    const text = (): string => `${copied.toLocaleString('en')} records copied`
    try {
      await terminal.progress.aside(text, async () => {
        for await (const records of copyRecords(dir, buildAccess(analytics, files)))
          copied += records
      })
    } catch (error) {
      const reason = describeConnectionError(error)
      const remedy = /set lock on file|Unknown table|Database .* does not exist/.test(reason)
        ? 'Restart the node with the same --analytics first.'
        : 'Run the command again to continue.'
      terminal.log(`copying to ${analytics.url} failed after ${text()}: ${reason}.\n${remedy}`)
      return EXIT.error
    }
    terminal.out(`${text()}; none are left\n`)
    return EXIT.ok
  },
})

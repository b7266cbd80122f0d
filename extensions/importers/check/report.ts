import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { describeError } from '#shared/base/errors.ts'
import { GROUP_NAME } from '#shared/base/groups.ts'
import type { Terminal } from '#shared/registry/command.ts'
import { EXIT } from '#shared/registry/exit-codes.ts'
import { CommandFailure, UsageError } from '#cli/command/failures.ts'
import { counted } from '#cli/command/output.ts'
import type { ImportedDefinition } from '../source.ts'
import type { CheckResult } from './check.ts'
import type { SkippedCheck } from './requests.ts'

/** Maximum number of items listed for each reason that they were not compared. */
const NAMED_MAX = 5

/** Reads the address of the old gateway. Throws UsageError. */
export function oldGateway(text: string): URL {
  const url = URL.parse(text)
  const isOrigin = url !== null && `${url.pathname}${url.search}${url.hash}` === '/'
  if (url === null || !isOrigin || !/^https?:$/.test(url.protocol)) {
    throw new UsageError(
      `--check ${text}: must be scheme, host and port, such as http://localhost:8000`,
    )
  }
  return url
}

/** Compares the old gateway with a temporary one that serves the definitions, and reports the differences. */
export async function checkAgainst(
  old: URL,
  imported: {
    readonly definitions: readonly ImportedDefinition[]
    readonly parsed: readonly DefinitionInput[]
    readonly hasErrors: boolean
    /** Only the APIs of this gateway group are compared. */
    readonly group: string
  },
  terminal: Pick<Terminal, 'log' | 'progress'>,
): Promise<CheckResult> {
  if (!GROUP_NAME.test(imported.group))
    throw new UsageError('--check-group must be 1 to 63 characters of a-z, 0-9, "." and "-"')
  const { compareGateways } = await import('./check.ts')
  const { withTrialGateway } = await import('./trial-gateway.ts')
  const result = await terminal.progress.during(
    () => `comparing with ${old.origin}`,
    () =>
      withTrialGateway(imported, (trial) =>
        compareGateways(imported.parsed, { old, trial }, imported).catch((error: unknown) => {
          throw new CommandFailure(
            EXIT.error,
            `cannot check ${old.origin}: ${describeError(error)}`,
          )
        }),
      ),
  )
  for (const { request, what, before, now } of result.differences) {
    terminal.log(`${request}: ${what}: before ${shown(before)}, now ${shown(now)}`)
  }
  for (const line of notCompared(result.uncompared)) terminal.log(`not compared: ${line}`)
  const count = counted(result.differences.length, 'difference')
  terminal.log(`${counted(result.compared, 'request')} sent to both gateways: ${count}`)
  return result
}

function shown(value: string | null): string {
  return value === null ? 'none' : value
}

/** One line for each reason. */
function notCompared(uncompared: readonly SkippedCheck[]): readonly string[] {
  const reasons = Map.groupBy(uncompared, ({ why }) => why)
  return [...reasons].map(([why, all]) => {
    const named = all.slice(0, NAMED_MAX).map(({ what }) => what)
    const more = all.length > named.length ? [`${all.length - named.length} more`] : []
    return `${[...named, ...more].join(', ')}: ${why}`
  })
}

import type { Problem } from '#cli/doctor/checks.ts'
import type { Installation } from '#cli/doctor/examine.ts'
import type { CliHost } from '#cli/extensions.ts'
import { CLOCK_SKEW_MS_MAX } from '#shared/limits.ts'

const NO_BACKUP: Problem = {
  code: 'NO_BACKUP',
  severity: 'warning',
  message: 'No node creates backups.',
  remedy: 'Start the nodes with --backup-to.',
}

/** Makes `raftway doctor` report missing, failing and overdue backups. */
export function start({ services }: CliHost): void {
  services.provide('doctorCheck', checkBackups)
}

function* checkBackups({ members, nowMs }: Installation): Generator<Problem> {
  const backups = members.flatMap(({ name, backup }) =>
    backup === null ? [] : { name, ...backup },
  )
  if (backups.length === 0) yield NO_BACKUP
  for (const [to, writers] of Map.groupBy(backups, (each) => each.to)) {
    const failures = writers.flatMap(({ name, failure }) =>
      failure === null
        ? []
        : `Node ${name} has failed to back up to ${to} since ${failure.since}: ${failure.reason}`,
    )
    yield* failures.map((message) => error('BACKUP_FAILING', message))
    const latest = writers
      .flatMap(({ last }) => last?.at ?? [])
      .toSorted()
      .at(-1)
    const everyMs = Math.max(...writers.map((each) => each.everyMs))
    if (
      failures.length === 0 &&
      latest !== undefined &&
      nowMs - Date.parse(latest) > 2 * everyMs + CLOCK_SKEW_MS_MAX
    )
      yield error('BACKUP_OVERDUE', `The last backup in ${to} is from ${latest}.`)
  }
}

function error(code: string, message: string): Problem {
  const remedy = 'Check that the nodes can write to the destination.'
  return { code, severity: 'error', message, remedy }
}

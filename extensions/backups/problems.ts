import type { Finding, Installation } from '#control-plane/api/problems/check.ts'
import { CLOCK_SKEW_MS_MAX } from '#shared/base/bounds.ts'

const NO_BACKUP: Finding = {
  code: 'NO_BACKUP',
  severity: 'warning',
  subject: 'Cluster',
  message: 'No node creates backups.',
  remedy: 'Start the nodes with --backup-to.',
}

/** Reports missing, failing and overdue backups. */
export function* checkBackups({ api, members }: Installation): Generator<Finding> {
  const backups = members.flatMap(({ name, backup }) =>
    backup === null ? [] : { name, ...backup },
  )
  if (backups.length === 0) yield NO_BACKUP
  for (const [to, writers] of Map.groupBy(backups, (each) => each.to)) {
    const failures = writers.flatMap(({ name, failure }) =>
      failure === null
        ? []
        : `Node ${name} has failed to back up to ${to} since ${new Date(failure.atMs).toISOString()}: ${failure.reason}`,
    )
    yield* failures.map((message) => error('BACKUP_FAILING', message))
    const latestMs = Math.max(...writers.map(({ last }) => last?.atMs ?? 0))
    const everyMs = Math.max(...writers.map((each) => each.everyMs))
    const isOverdue = latestMs > 0 && api.clock.now() - latestMs > 2 * everyMs + CLOCK_SKEW_MS_MAX
    if (failures.length > 0 || !isOverdue) continue
    const latest = new Date(latestMs).toISOString()
    yield error('BACKUP_OVERDUE', `The last backup in ${to} is from ${latest}.`)
  }
}

function error(code: string, message: string): Finding {
  const remedy = 'Check that the nodes can write to the destination.'
  return { code, severity: 'error', subject: 'Cluster', message, remedy }
}

import { Counter, Gauge, type Registry } from 'prom-client'
import type { ApiContext } from '#control-plane/api/context.ts'
import type { NodeHost } from '#control-plane/api/extensions.ts'
import type { BackupReport } from '#control-plane/ports.ts'
import { isS3Address } from '#control-plane/storage/backup/s3-address.ts'
import { backupBucket } from './bucket.ts'
import { backupFolder } from './folder.ts'
import { checkBackups } from './problems.ts'
import { BackupSchedule } from './schedule.ts'

declare module '#shared/registry/extension.ts' {
  interface Services {
    /** In nodes: the number of failed attempts to create a backup since the start. */
    backupFailures: () => number
  }
}

/** What the reference page is generated from. */
const EXAMPLE: BackupReport = { to: '/var/backups', everyMs: 0, last: null, failure: null }

/** Starts the schedule, if the node has `--backup-to`. It waits until the node belongs to a cluster. */
export function start({ options, services, api, space }: NodeHost): AsyncDisposable | void {
  services.provide('problemCheck', checkBackups)
  const { to, everyMs, keep } = options.backups
  if (to === null) return
  const { plane, clock, logger } = api
  const place = isS3Address(to)
    ? backupBucket(to)
    : backupFolder(to, { dataDir: options.dataDir, space })
  const schedule = new BackupSchedule({ plane, place, everyMs, keep, clock, logger })
  services.provide('backupStatus', () => schedule.report)
  services.provide('backupFailures', () => schedule.failures)
  return { [Symbol.asyncDispose]: () => schedule.stop() }
}

/** Adds the metrics of backups. The gauges are absent on a node that creates none, or leaves them to the leader. */
export function addMetrics(registers: Registry[], api: ApiContext | null): void {
  const read = () => (api === null ? EXAMPLE : (api.services.find('backupStatus')?.() ?? null))
  const last = new Gauge({
    name: 'raftway_backup_last_success_timestamp_seconds',
    help: 'Unix time of the last successful backup, by destination; 0 if there is none.',
    labelNames: ['to'],
    registers,
    collect() {
      last.reset()
      const backup = read()
      if (backup !== null) last.set({ to: backup.to }, (backup.last?.atMs ?? 0) / 1_000)
    },
  })
  const every = new Gauge({
    name: 'raftway_backup_interval_seconds',
    help: 'Interval between backups.',
    labelNames: ['to'],
    registers,
    collect() {
      every.reset()
      const backup = read()
      if (backup !== null) every.set({ to: backup.to }, backup.everyMs / 1_000)
    },
  })
  const failures = new Counter({
    name: 'raftway_backup_failures_total',
    help: 'Backups that failed.',
    registers,
    collect() {
      failures.reset()
      failures.inc(api?.services.find('backupFailures')?.() ?? 0)
    },
  })
}

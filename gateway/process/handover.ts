import { readdir, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { describeError } from '#shared/base/errors.ts'
import type { Logger } from '#shared/base/logger.ts'
import { hasCode } from '#shared/process/files.ts'
import { KeptList } from '#shared/process/kept-list.ts'
import { hostPortText } from '#shared/process/options.ts'
import type { UsageReport } from '#shared/protocols/usage-protocol.ts'
import type { UsageReporter } from '../callers/quotas/usage-reporter.ts'
import type { CrashRecovery } from '../config/crash-recovery.ts'
import type { LastGoodFile } from '../config/last-good/last-good-file.ts'
import type { Deliveries } from '../observe/delivery/deliveries.ts'
import type { GatewaySettings } from './options.ts'
import type { StatusServer } from './status-server.ts'
import type { SupervisorServices } from './supervisor-services.ts'
import type { InheritedTargets, TargetStore } from './target-store.ts'
import type { WorkerPool, WorkerSocket } from './worker-pool.ts'
import type { Ports } from './worker-protocol.ts'
import type { InheritedState } from '../config/sources/config-source.ts'

/** The folder in the data directory where each replaced process keeps its undelivered usage and records, under its process id. */
const DRAINING = 'draining'

/** What a gateway passes to the process that replaces it. The next release reads it, so fields may only be added. */
export type Inheritance = InheritedState & {
  readonly ports: Ports
  readonly status: { readonly port: number; readonly fd: number }
  readonly sockets: readonly WorkerSocket[]
  /** If so, the new process must not serve without a config. */
  readonly hasConfig: boolean
  readonly targets: InheritedTargets
  /** See `listFixedOptions`. */
  readonly fixedOptions: Readonly<Record<string, string>>
}

/** The parts of a supervisor that a reload concerns. */
type HandoverParts = {
  readonly settings: GatewaySettings
  readonly pool: WorkerPool
  readonly status: StatusServer
  readonly targets: TargetStore
  readonly usage: UsageReporter
  readonly deliveries: Deliveries
  readonly services: SupervisorServices
  readonly lastGood: LastGoodFile | null
  readonly recovery: CrashRecovery
  readonly source: {
    readonly configExpiresAtMs?: number | null
    readonly installationId?: string | undefined
    expectSuccessor?(isExpected: boolean): void
    stopReporting?(): void
  }
}

/**
 * A gateway's side of a reload. Only one process at a time writes the files of the data directory. The old one moves to a
 * folder of its own before the new one starts, so the new one starts as after a stop. Calls must not overlap.
 */
export class Handover {
  readonly #parts: HandoverParts & { readonly dataDir: string; readonly logger: Logger }
  #isComplete = false

  constructor(dataDir: string, logger: Logger, parts: HandoverParts) {
    this.#parts = { ...parts, dataDir, logger }
  }

  /** Whether another process has replaced this one. */
  get isComplete(): boolean {
    return this.#isComplete
  }

  /** Saves the config and leaves the data directory to a new process. This one keeps serving. Call `cancel` or `complete` next. */
  async begin(): Promise<Inheritance> {
    const { dataDir, lastGood, pool, status } = this.#parts
    this.#parts.source.expectSuccessor?.(true)
    await lastGood?.suspend()
    await this.#parts.recovery.suspend()
    await this.#moveTo(join(dataDir, DRAINING, String(process.pid)))
    const sockets = await pool.listSockets()
    const targets = await this.#parts.targets.handOver()
    const { ports, hasConfig } = pool
    const configExpiresAtMs = this.#parts.source.configExpiresAtMs ?? null
    const { installationId } = this.#parts.source
    const state = { hasConfig, configExpiresAtMs, targets, installationId }
    const fixedOptions = listFixedOptions(this.#parts.settings)
    return { ports, status: status.socket, sockets, fixedOptions, ...state }
  }

  /** Returns to the data directory, after the new process has failed and ended. */
  async cancel(): Promise<void> {
    this.#parts.lastGood?.resume()
    this.#parts.recovery.resume()
    this.#parts.targets.resume()
    this.#parts.source.expectSuccessor?.(false)
    await this.#moveTo(this.#parts.dataDir)
    await this.collect()
  }

  /** The new process serves, and reports under the gateway's name. This one only follows the config until it has stopped. */
  complete(): void {
    this.#isComplete = true
    this.#parts.source.stopReporting?.()
    this.#parts.status.stopAccepting()
  }

  /** Takes over what replaced processes have left undelivered, if they have ended. `endedPid` is exiting now. Never rejects. */
  async collect(endedPid?: number): Promise<void> {
    const { dataDir, deliveries, logger, services, usage } = this.#parts
    if (this.#isComplete) return
    for (const name of await readdir(join(dataDir, DRAINING)).catch(() => [])) {
      const pid = Number(name)
      if (pid !== endedPid && pid !== process.pid && isRunning(pid)) continue
      const directory = join(dataDir, DRAINING, name)
      try {
        await usage.collect(usageFileIn(directory, logger))
        await deliveries.collect(directory)
        await rm(directory, { recursive: true, force: true })
      } catch (error) {
        const text = 'the records of a previous process stay on the disk until the next start'
        logger.warn({ directory, reason: describeError(error) }, text)
      }
    }
    if (endedPid !== undefined) await services.onReload()
  }

  async #moveTo(directory: string): Promise<void> {
    const { deliveries, logger, services, usage } = this.#parts
    await Promise.all([usage.moveTo(usageFileIn(directory, logger)), deliveries.moveTo(directory)])
    await services.onReload()
  }
}

/** Throws if an option differs from that of the previous process, and a reload cannot change it. */
export function checkFixedOptions(settings: GatewaySettings, { fixedOptions }: Inheritance): void {
  // Port 0 is any port, so it accepts the one in use.
  const isSame = (before: string, now: string): boolean =>
    now === (now.endsWith(':0') ? before.replace(/:\d+$/, ':0') : before)
  const now = listFixedOptions(settings)
  const changed = Object.keys({ ...fixedOptions, ...now }).filter(
    (name) => !isSame(fixedOptions[name] ?? 'off', now[name] ?? 'off'),
  )
  if (changed.length > 0)
    throw new Error(`a reload cannot change ${changed.join(', ')}: restart the gateway instead`)
}

/** The options that determine the identity, the files and the sockets that a new process takes over. */
function listFixedOptions(settings: GatewaySettings): Inheritance['fixedOptions'] {
  const { name, group, dataDir, workers, http, https, status, extensionPorts } = settings
  const addresses = Object.entries({ http, https, status, ...extensionPorts }).flatMap(
    ([option, address]) => (address === null ? [] : [[option, hostPortText(address)]]),
  )
  return {
    name,
    group,
    'data-dir': dataDir,
    workers: String(workers),
    ...Object.fromEntries(addresses),
  }
}

/** The file of unsent usage reports. */
export function usageFileIn(directory: string, logger: Logger): KeptList<UsageReport> {
  return new KeptList(join(directory, 'usage.pending'), 'usage', logger)
}

function isRunning(pid: number): boolean {
  try {
    return process.kill(pid, 0)
  } catch (error) {
    // A process of another user has reused the id.
    return !hasCode(error, 'ESRCH') && !hasCode(error, 'EPERM')
  }
}

import type { Alarms } from '#shared/base/alarms.ts'
import { QUARANTINED_MAX, REPORT_MS, REPORTED_PLUGINS_MAX } from '#shared/base/bounds.ts'
import type { Logger } from '#shared/base/logger.ts'
import type { GatewayReport } from '#shared/protocols/watch-protocol.ts'
import { catalog } from '#shared/registry/catalog.ts'
import { hostPortText } from '#shared/process/options.ts'
import { LEAST_LEVEL, OWN_RELEASE } from '#shared/base/features.ts'
import { VERSION } from '#shared/base/version.ts'
import { PluginLoadMeter } from '../base/metrics/plugin-load.ts'
import { FullCounters } from '../observe/events/full-counters.ts'
import type { GatewayEvents } from '../observe/events/gateway-events.ts'
import { FailingTargetWatch } from '../upstream/failing-targets.ts'
import type { CrashRecovery } from '../config/crash-recovery.ts'
import type { ConfigPipeline } from '../config/pipeline.ts'
import type { ConfigSource } from '../config/sources/config-source.ts'
import { checkDisk } from './disk-alarm.ts'
import type { GatewayExtensions } from './extensions.ts'
import type { GatewaySettings } from './options.ts'
import type { WorkerPool } from './worker-pool.ts'
import type { AppliedConfig } from '../config/change-queue.ts'

type MonitorParts = {
  readonly settings: GatewaySettings
  readonly logger: Logger
  readonly alarms: Alarms
  readonly pool: WorkerPool
  readonly pipeline: ConfigPipeline
  readonly recovery: CrashRecovery
  readonly source: ConfigSource
  readonly events: GatewayEvents
  readonly extensions: GatewayExtensions
}

/** Checks the workers, counters, plugins, targets and disk of a gateway at intervals, and reports its state to the source of its config. */
export class GatewayMonitor {
  /** A reload has started this process. */
  isReloaded = false
  readonly #parts: MonitorParts
  readonly #failing: FailingTargetWatch
  readonly #pluginLoad = new PluginLoadMeter()
  #timer: NodeJS.Timeout | undefined

  constructor(parts: MonitorParts) {
    this.#parts = parts
    this.#failing = new FailingTargetWatch(
      () => parts.pool.queryTargets(),
      () => this.report(),
    )
    parts.alarms.onChange(() => this.report())
  }

  /** One timer runs all checks. Start it in the same turn as the heartbeat to the node, so that both share a wake-up. */
  start(): void {
    const { settings, logger, alarms, pool, events, recovery } = this.#parts
    const counters = new FullCounters(pool.metrics, logger, (event) => events.publish([event]))
    let disk: Promise<void> | null = null
    this.#timer = setInterval(() => {
      pool.poll()
      recovery.poll()
      counters.poll()
      if (this.#pluginLoad.sample(pool.metrics)) this.report('later')
      // Neither rejects. A disk that hangs must not collect calls.
      void this.#failing.poll()
      disk ??= checkDisk(settings.dataDir, alarms).finally(() => (disk = null))
    }, REPORT_MS).unref()
  }

  /** Ends the checks. `report` still works. */
  stop(): void {
    clearInterval(this.#timer)
  }

  /** Does nothing until the workers serve a config. */
  report(when?: 'later'): void {
    const { pipeline, source } = this.#parts
    if (pipeline.applied !== null) source.report?.(this.#createReport(pipeline.applied), when)
  }

  #createReport(applied: AppliedConfig): GatewayReport {
    const { settings, alarms, pool, pipeline, source } = this.#parts
    const { labels, http, forgetAfterMs } = settings
    const served = pipeline.clusterId
    const watched = source.status?.clusterId ?? served
    // The nodes check each report with the schema of its extension.
    const extensions = this.#parts.extensions.hooks.flatMap((hooks) => {
      const report = hooks.report?.() ?? null
      return report === null ? [] : [[hooks.name, report]]
    })
    return {
      revision: applied.revision,
      hash: applied.hash,
      ...(served === null || served === watched ? {} : { otherCluster: served }),
      version: VERSION,
      ...(OWN_RELEASE.featureLevel > LEAST_LEVEL && { featureLevel: OWN_RELEASE.featureLevel }),
      ...(catalog().custom.length > 0 && {
        plugins: catalog().custom.slice(0, REPORTED_PLUGINS_MAX),
      }),
      workers: pool.listening,
      routes: pool.details.routes,
      source: pipeline.source,
      status: 'serving',
      ...(forgetAfterMs !== null && { forgetAfterMs }),
      ...(Object.keys(labels).length === 0 ? {} : { labels: { ...labels } }),
      ...(http !== null && { http: hostPortText(http) }),
      ...this.#failing.latest,
      ...(this.#pluginLoad.latest.length > 0 && { pluginLoads: this.#pluginLoad.latest }),
      alarms: alarms.list,
      instance: pipeline.canary.instance,
      ...(this.isReloaded && { isReloaded: true }),
      ...(pipeline.rollout.report && { rollout: pipeline.rollout.report }),
      ...(extensions.length > 0 && { extensions: Object.fromEntries(extensions) }),
      quarantined: pipeline.quarantined.slice(0, QUARANTINED_MAX),
    }
  }
}

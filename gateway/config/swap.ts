// The path of a config change in a worker. It begins in `pipeline.ts`, in the supervisor.
import type { QuarantinedDefinition } from '#shared/routing/types.ts'
import type { ConfigWatchers } from '../base/config-watchers.ts'
import type { CurrentTable } from '../base/current-table.ts'
import { changesRoutes, parseChange, type ParsedChange } from '../base/definition-text.ts'
import type { RecentTraffic } from '../base/metrics/recent-traffic.ts'
import type { WorkerMetrics } from '../base/metrics/worker-metrics.ts'
import type { Consumers } from '../callers/consumers/consumers.ts'
import type { Secrets } from '../callers/secrets/secrets.ts'
import type { TlsAcceptor } from '../downstream/tls/tls-acceptor.ts'
import { loadPluginCode, mentionedPlugins } from '../request/phases/code.ts'
import type { RouteDrain } from '../request/route-drain.ts'
import type { LiveUpstreams } from '../upstream/live-upstreams.ts'
import { restoreTargets, type SavedTargets } from '../upstream/saved-targets.ts'
import type { AppliedConfig, Change } from './change-queue.ts'
import { splitLines } from './last-good/last-good-format.ts'
import type { TableAdopter } from './table-adopter.ts'
import type { SetupFunction } from '../request/phases/plugin.ts'

/** What a worker does with a change, in order. All stages run in one tick, so a request sees either the old config or the new one. */
const STAGES: readonly ((step: Step, worker: SwapParts) => void)[] = [
  consumersStage,
  secretsStage,
  extensionsStage,
  certificatesStage,
  tableStage,
  metricsStage,
  drainStage,
  portsStage,
  confirmStage,
]

/** One change on its way through the stages. */
type Step = Omit<Change, 'puts' | 'deletes'> & {
  readonly parsed: ParsedChange
  /** The definitions that cannot be used, by the stage that has found them. */
  readonly unusable: Record<'routes' | 'certificates' | 'secrets', readonly QuarantinedDefinition[]>
}

/** The parts of a worker that depend on the config. */
type SwapParts = {
  readonly pluginCode: Map<string, SetupFunction>
  readonly consumers: Consumers
  readonly secrets: Secrets
  readonly extensions: { readonly config: ConfigWatchers }
  /** Null: no port can use TLS. */
  readonly tls: TlsAcceptor | null
  readonly adopter: TableAdopter
  readonly current: CurrentTable
  readonly upstreams: LiveUpstreams
  readonly metrics: WorkerMetrics
  readonly traffic: RecentTraffic
  readonly routeDrain: RouteDrain
  /** The ports of Listeners and Streams. */
  readonly ports: {
    adopt(): void
    applied(step: AppliedConfig, quarantined: readonly QuarantinedDefinition[]): void
  }
  readonly start: { readonly savedTargets?: SavedTargets }
  readonly progress: { hasWholeConfig: boolean }
  readonly now: () => number
}

/** Loads the code of the plugins that a change mentions for the first time, and then swaps. Call it after the previous call has resolved. */
export async function applyChange(change: Change, worker: SwapParts): Promise<void> {
  const { pluginCode } = worker
  const puts =
    change.puts instanceof Uint8Array ? splitLines(new Uint8Array(change.puts)) : change.puts
  const missing = [...mentionedPlugins(puts).difference(pluginCode)]
  for (const [name, compile] of await loadPluginCode(missing)) pluginCode.set(name, compile)
  swap({ ...change, puts }, worker)
}

/** Runs STAGES. The code of the plugins must be loaded. Returns the definitions that cannot be used. */
export function swap(
  { puts, deletes, ...change }: Change & { readonly puts: readonly string[] },
  worker: SwapParts,
): readonly QuarantinedDefinition[] {
  const unusable = { routes: [], certificates: [], secrets: [] }
  const step: Step = { ...change, parsed: parseChange(puts, deletes), unusable }
  for (const stage of STAGES) stage(step, worker)
  return listUnusable(step)
}

/** Switches to the Consumers of this step. They are already in shared memory. */
function consumersStage({ consumers: slots, parsed, to }: Step, { consumers }: SwapParts): void {
  consumers.adoptTeams(parsed)
  if (slots !== null) consumers.adopt(to.step, slots)
}

function secretsStage({ parsed, unusable }: Step, { secrets }: SwapParts): void {
  unusable.secrets = secrets.adopt(parsed)
}

/** Notifies the extensions, and the services of plugins. */
function extensionsStage({ parsed }: Step, { extensions }: SwapParts): void {
  extensions.config.notify(parsed)
}

function certificatesStage({ parsed, unusable }: Step, { tls }: SwapParts): void {
  unusable.certificates = tls?.certificates.adopt(parsed) ?? []
}

/** Compiles the change into a new routing table, and swaps it in. */
function tableStage(
  { parsed, to, unusable }: Step,
  { adopter, current, secrets }: SwapParts,
): void {
  unusable.routes = adopter.adopt(parsed)
  unusable.secrets = secrets.withoutUnusedDefaults(unusable.secrets, current.table)
  current.revision = to.revision
  current.rollout = to.rollout ?? null
}

function metricsStage({ parsed }: Step, { current, metrics, now, traffic }: SwapParts): void {
  metrics.forgetRemovedSeries(now(), current)
  const written = parsed.puts.map(({ kind }) => kind)
  if (changesRoutes(written, parsed.deletes)) traffic.routesChanged(now())
}

/** Finds the long requests whose route or credential is gone. */
function drainStage(_step: Step, { routeDrain }: SwapParts): void {
  routeDrain.sweep()
}

/** Opens and closes the ports of Listeners and Streams. */
function portsStage(_step: Step, { ports }: SwapParts): void {
  ports.adopt()
}

/** Confirms the step to the supervisor, once its ports were tried. The first config also gets the targets of the previous process. */
function confirmStage(step: Step, { now, ports, progress, start, upstreams }: SwapParts): void {
  if (step.isPartial) return
  if (start.savedTargets && !progress.hasWholeConfig)
    restoreTargets(upstreams, start.savedTargets, now())
  progress.hasWholeConfig = true
  ports.applied(step.to, listUnusable(step))
}

function listUnusable({ unusable }: Step): readonly QuarantinedDefinition[] {
  return [...unusable.routes, ...unusable.certificates, ...unusable.secrets]
}

import type { Registry } from 'prom-client'
import * as extensions from '../../extensions/list.ts'
import type { Alarms } from '../../shared/alarms.ts'
import { describeError, isRaftwayError } from '../../shared/errors.ts'
import type { TargetGuard } from '../../shared/net/target-guard.ts'
import { runAsLeader } from '../base/leader-task.ts'
import type { DerivedEvent } from '../fleet/fleet-poster.ts'
import type { CheckedServerOptions } from '../options.ts'
import type { HistoryRecord } from '../ports.ts'
import type { Call } from './calls.ts'
import type { ApiContext } from './context.ts'
import type { ApiTls } from './tls.ts'

/** Dependencies of an extension, in addition to the API context. */
export type ExtensionHost = {
  /** The extension's own options are under its name. */
  readonly options: CheckedServerOptions & Readonly<Record<string, unknown>>
  readonly alarms: Alarms
  readonly tls: ApiTls | null
  /** For connections to URLs from definitions. */
  readonly guard: TargetGuard
}

/** Work that only the leader does, every `everyMs`. Runs of one task never overlap on a node. A RaftwayError is logged, and any other exception raises an alarm. */
type LeaderTask = { readonly everyMs: number; run(api: ApiContext): Promise<void> }

/** The part of an extension that runs in nodes. */
export type NodeExtension = {
  readonly calls?: readonly Call[]
  readonly leaderTasks?: readonly LeaderTask[]
  /**
   * Derives events for Webhooks from a revision. `historyEvents` of the manifest lists their names. Any leader may send an event again,
   * so the result must depend only on the revision.
   */
  eventsOf?(record: HistoryRecord): readonly DerivedEvent[]
  /** Registers metrics. `api` is null when the reference page is generated. */
  addMetrics?(registers: Registry[], api: ApiContext | null): void
  /** Runs before the API listens. Returns a function that stops what it has started. */
  start?(api: ApiContext, host: ExtensionHost): Promise<() => Promise<void>>
}

const EXTENSIONS: readonly {
  readonly name: string
  readonly node?: () => Promise<NodeExtension>
}[] = Object.values(extensions)

/** The node parts of all extensions. */
export const NODE_EXTENSIONS = await Promise.all(
  EXTENSIONS.flatMap(({ name, node }) => node?.().then((part) => ({ name, ...part })) ?? []),
)

/** The events that all extensions derive from a revision. */
export function eventsOf(record: HistoryRecord): readonly DerivedEvent[] {
  return NODE_EXTENSIONS.flatMap((extension) => extension.eventsOf?.(record) ?? [])
}

/** Starts all extensions. `stack` stops them, including those that had started before one failed. */
export async function startExtensions(
  api: ApiContext,
  host: ExtensionHost,
  stack: AsyncDisposableStack,
): Promise<void> {
  for (const extension of NODE_EXTENSIONS) {
    if (extension.start !== undefined) stack.defer(await extension.start(api, host))
    extension.addMetrics?.([api.metrics.registry], api)
    for (const task of extension.leaderTasks ?? []) stack.defer(schedule(api, extension.name, task))
  }
}

function schedule(api: ApiContext, extension: string, task: LeaderTask): () => Promise<void> {
  let running: Promise<void> | null = null
  const stop = api.clock.every(task.everyMs, () => {
    if (!api.plane.isLeader || api.isStopping()) return
    running ??= Promise.try(() => runAsLeader(api.plane, () => task.run(api)))
      .catch((error: unknown) => {
        if (!isRaftwayError(error)) api.barrier.report(error)
        api.logger.warn({ extension, reason: describeError(error) }, 'a leader task failed')
      })
      .finally(() => (running = null))
  })
  return async () => {
    stop()
    await running
  }
}

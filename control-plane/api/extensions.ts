import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Registry } from 'prom-client'
import type { Alarms } from '#shared/base/alarms.ts'
import { describeError, isRaftwayError } from '#shared/base/errors.ts'
import { startParts, type ExtensionPart, type ServiceRegistry } from '#shared/registry/extension.ts'
import type { TargetGuard } from '#shared/net/target-guard.ts'
import { registered } from '#shared/registry/registry.ts'
import type { Config } from '#shared/definitions/config-watch.ts'
import { kindNames } from '#shared/definitions/kinds.ts'
import { findRuleIssues, isCustomKind } from '#shared/registry/custom-kinds.ts'
import type { Logger } from '#shared/base/logger.ts'
import { loadable } from '#shared/base/lazy.ts'
import { runAsLeader } from '../base/leader-task.ts'
import type { CheckedServerOptions } from '../options.ts'
import type { FreeSpace } from '../ports.ts'
import type { Call } from './calls.ts'
import type { ApiContext } from './context.ts'
import { appliedConfig } from './applied-config.ts'

/** What a node gives to an extension. */
export type NodeHost = {
  /** The extension's own options are under its name. */
  readonly options: CheckedServerOptions
  readonly services: ServiceRegistry
  /** Watch it in `start`. Listeners run while the node applies a write, so they must be fast. */
  readonly config: Config
  readonly logger: Logger
  /** The state, the clock, the log, and everything else that admin calls get. */
  readonly api: ApiContext
  readonly alarms: Alarms
  /** Decides which URLs from definitions the node may call. */
  readonly guard: TargetGuard
  /** The free space on the disk of the data directory. */
  readonly space: FreeSpace
  /**
   * Runs a task every `everyMs` while this node leads, until it stops. Runs never overlap on a node. A RaftwayError is logged, and any
   * other exception also raises an alarm.
   */
  readonly repeatAsLeader: (name: string, everyMs: number, task: () => Promise<void>) => void
}

/** The module of an extension for nodes. The reference pages list its calls and metrics, so they are known without starting it. */
export type NodePart = ExtensionPart<NodeHost> & {
  /** A call with the route of a call of the core replaces it. Its response must contain everything that the core's does. */
  readonly calls?: readonly Call[]
  /** Called after `start`. `api` is null when the reference page is generated. */
  addMetrics?(registers: Registry[], api: ApiContext | null): void
}

declare module '#shared/registry/extension.ts' {
  interface Services {
    /** In nodes: serves web pages on the API port, without authentication. Returns false, and does nothing, for other requests. */
    pageServer: (request: IncomingMessage, response: ServerResponse) => boolean
  }
}

/** The node parts of all extensions. */
export const nodeParts = loadable('loadCalls()', () =>
  Promise.all(registered().extensions.flatMap(({ node }) => node?.() ?? [])),
)

/** Starts all extensions. `stack` stops them, and their tasks before them. */
export async function startExtensions(
  given: Omit<NodeHost, 'services' | 'config' | 'logger' | 'repeatAsLeader'>,
  stack: AsyncDisposableStack,
): Promise<void> {
  const { api } = given
  await using tasks = new AsyncDisposableStack()
  const host: NodeHost = {
    ...given,
    services: api.services,
    config: appliedConfig(api.plane, (error) => api.barrier.report(error), tasks),
    logger: api.logger,
    repeatAsLeader: (...task) => tasks.defer(repeatAsLeader(api, ...task)),
  }
  logFailingRules(host)
  const loaders = nodeParts().map((part) => () => part)
  stack.use(await startParts(loaders, host))
  stack.use(tasks.move())
  for (const part of nodeParts()) part.addMetrics?.([api.metrics.registry], api)
}

/** Another version of an extension may have accepted a definition for which the rules of this one fail. */
function logFailingRules({ api, config, logger }: NodeHost): void {
  const kinds = kindNames().filter(isCustomKind)
  if (kinds.length === 0) return
  config.watch(kinds, ({ puts }) => {
    for (const { kind, name } of puts) {
      const [issue] = findRuleIssues(kind, api.plane.state.get(kind, name)?.spec, 'spec')
      if (issue !== undefined)
        logger.warn({ kind, name, reason: issue.message }, 'a rule fails for a stored definition')
    }
  })
}

function repeatAsLeader(
  api: ApiContext,
  name: string,
  everyMs: number,
  task: () => Promise<void>,
): () => Promise<void> {
  let running: Promise<void> | null = null
  const stop = api.clock.every(everyMs, () => {
    if (!api.plane.isLeader || api.isStopping()) return
    running ??= Promise.try(() => runAsLeader(api.plane, task))
      .catch((error: unknown) => {
        if (!isRaftwayError(error)) api.barrier.report(error)
        api.logger.warn({ task: name, reason: describeError(error) }, 'a leader task failed')
      })
      .finally(() => (running = null))
  })
  return async () => {
    stop()
    await running
  }
}

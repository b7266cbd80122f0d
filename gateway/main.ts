import { pino } from 'pino'
import { SETTLE_AGAIN_MS, settleHeap } from '#shared/process/settle-heap.ts'
import type { Logger } from '#shared/base/logger.ts'
import { gatewayOptions, readGatewayOptions, type GatewayOptions } from './process/options.ts'
import { Supervisor, type OpenPorts } from './process/supervisor.ts'
import type { Handover, Inheritance } from './process/handover.ts'
import type { EndlessStreams } from './process/drain.ts'
import { LocalSecrets } from './config/local-secrets.ts'

export type { Inheritance }

/** A thread that serves requests collects the garbage of load only after a long pause, because load that returns then costs more. */
const ONE_WORKER_REST_MS = 30_000

/** A gateway running in this process. */
export type RunningGateway = OpenPorts & {
  /** Reports that the gateway is not ready, and resolves after `stopDelayMs`. It keeps serving, and `stop` then does not wait again. */
  announceStop(): Promise<void>
  /** Like `announceStop`. Then it closes its ports and finishes their requests, but the outbound port keeps working. */
  drainClients(): Promise<void>
  /** Returns why the application cannot make calls yet, or null. */
  findUnready(): string | null
  /** Keeps serving for `stopDelayMs`. Then it stops accepting, finishes requests within `drainMs`, and releases everything. */
  stop(endless?: EndlessStreams): Promise<void>
  /** Whether a worker hangs and cannot be replaced. */
  isStuck(): boolean
  /** For a reload. */
  readonly handover: Handover
  /** Reopens the access log after another program has renamed it. */
  reopenRecords(): void
}

/**
 * Starts a gateway. Resolves when all ports listen, without waiting for a config. Without a logger, it logs JSON lines to stderr.
 * With an `inheritance`, it takes over the sockets of the previous process.
 * Throws INVALID_REQUEST for invalid options, and the system's error if a port is in use.
 */
export async function startGateway(
  options: GatewayOptions,
  logger: Logger = pino(
    { base: { gateway: options.name }, formatters: { level: (level) => ({ level }) } },
    pino.destination(2),
  ),
  inheritance?: Inheritance,
): Promise<RunningGateway> {
  await gatewayOptions.load()
  const settings = readGatewayOptions(options)
  const secrets =
    settings.definitionSource === null
      ? await LocalSecrets.open(settings.dataDir, settings.sealKeys)
      : null
  const supervisor = new Supervisor(
    { ...settings, sealKeys: secrets?.keys ?? settings.sealKeys },
    logger,
    secrets,
  )
  const ports = await supervisor.start(inheritance)
  const restMs = settings.workers === 1 ? ONE_WORKER_REST_MS : 0
  const stopSettling = settleHeap(SETTLE_AGAIN_MS, restMs, { firstRestMs: 0 })
  return {
    handover: supervisor.handover,
    announceStop: () => supervisor.announceStop(),
    drainClients: () => supervisor.drainClients(),
    findUnready: () => supervisor.findUnready(),
    isStuck: () => supervisor.isStuck,
    async stop(endless) {
      stopSettling()
      if (!supervisor.handover.isComplete) await supervisor.announceStop()
      await supervisor.stop(endless)
    },
    reopenRecords: () => supervisor.reopenRecords(),
    ...ports,
  }
}

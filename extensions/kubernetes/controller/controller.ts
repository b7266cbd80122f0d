import { randomBytes } from 'node:crypto'
import { hostname } from 'node:os'
import type { BlockList } from 'node:net'
import { setImmediate, setTimeout as sleep } from 'node:timers/promises'
import type { ControlClient } from '#cli/client/control-client.ts'
import { GATEWAYS } from '#shared/api/gateways.ts'
import { backoffMs } from '#shared/base/backoff.ts'
import { describeError } from '#shared/base/errors.ts'
import type { KubernetesClient } from '../../discovery/kubernetes/client.ts'
import { Informer, type KubeObject } from '../../discovery/kubernetes/informer.ts'
import type { Logger } from '#shared/base/logger.ts'
import { areHeaders } from '../ingress/references.ts'
import { resourcePath, RESOURCES, type DataObject, type Objects } from '../objects.ts'
import type { Output } from '../translate/output.ts'
import { Translator } from '../translate/translator.ts'
import { CheckedPlugins } from './checked-plugins.ts'
import { DataPlanes, DEPLOYMENTS, GROUP_LABEL, type Deployment } from './data-planes.ts'
import { DefinitionWriter } from './definitions.ts'
import { CONFIRM_ANNOTATION } from './held-changes.ts'
import { whileLeading } from './lease.ts'
import { StatusWriter } from './status-writer.ts'

/** How often the controller looks for changes that others made to what it has written. */
const RESYNC_MS = 60_000
const GATEWAYS_POLL_MS = 2_000
const GATEWAYS_POLL_MS_MIN = 50

export type ControllerOptions = {
  readonly client: KubernetesClient
  readonly control: ControlClient
  /** For the Lease and the gateways. */
  readonly namespace: string
  /** See `PlaneOptions`. */
  readonly template: string | null
  readonly addressPool: BlockList
  /** Default 15. */
  readonly leaseSeconds?: number
  readonly logger: Logger
}

/** Follows the objects of a cluster. Every replica keeps a copy of them, and the one with the Lease writes. */
export class Controller {
  readonly #options: ControllerOptions
  readonly #objects: Objects
  readonly #deployments: Informer<Deployment> | null
  readonly #informers: readonly Informer<KubeObject>[]
  readonly #stop = new AbortController()
  readonly #done: Promise<void>
  readonly #translation = new Wakeup()
  readonly #planes = new Wakeup()
  readonly #statuses = new Wakeup()

  constructor(options: ControllerOptions) {
    const { client, namespace, template, logger, leaseSeconds = 15 } = options
    this.#options = options
    const onError = (error: unknown): void =>
      logger.warn({ reason: describeError(error) }, 'the API server cannot be watched; retrying')
    const onSynced = (): void => this.#translation.wake()
    const kinds = Object.entries(RESOURCES).map(([kind, resource]) => {
      const onChange = (before?: KubeObject, after?: KubeObject): void =>
        this.#onChange(kind, before, after)
      return [
        kind,
        new Informer(client, {
          path: resourcePath(resource),
          isOptional: resource[0] !== 'v1',
          ...SELECTIONS[kind],
          onChange,
          onSynced,
          onError,
        }),
      ] as const
    })
    this.#objects = Object.fromEntries(
      kinds.map(([kind, { objects }]) => [kind, objects]),
    ) as unknown as Objects // Each path has the objects of its kind.
    const onChange = (): void => [this.#planes, this.#statuses].forEach((each) => each.wake())
    const query = { labelSelector: GROUP_LABEL }
    this.#deployments =
      template === null
        ? null
        : new Informer(client, {
            path: resourcePath(DEPLOYMENTS, { namespace }),
            query,
            onChange,
            onSynced,
            onError,
          })
    this.#informers = [
      ...kinds.map(([, informer]) => informer),
      ...(this.#deployments ? [this.#deployments] : []),
    ]
    const identity = `${hostname()}-${randomBytes(4).toString('hex')}`
    this.#done = whileLeading(
      { client, namespace, identity, leaseSeconds, logger },
      this.#stop.signal,
      (signal) => this.#lead(signal),
    )
  }

  /** Whether it has listed all objects. Before that, a translation would delete routes. */
  get isReady(): boolean {
    return this.#informers.every(({ isSynced }) => isSynced)
  }

  /** Releases the Lease. */
  async stop(): Promise<void> {
    this.#stop.abort()
    await Promise.all([this.#done, ...this.#informers.map((each) => each.close())])
  }

  #onChange(kind: string, before: KubeObject | undefined, after: KubeObject | undefined): void {
    // The controller's own statuses, and the Secrets and ConfigMaps that it does not read, change nothing in a translation.
    const inputOf = ({ metadata, ...rest }: KubeObject) =>
      JSON.stringify([
        metadata.uid,
        metadata.labels,
        metadata.annotations,
        { ...rest, status: undefined, apiVersion: undefined, kind: undefined },
      ])
    const object = after ?? before
    if (before === undefined || after === undefined || inputOf(before) !== inputOf(after))
      this.#translation.wake()
    else this.#statuses.wake()
    if (kind === 'Service' && object?.metadata.labels?.[GROUP_LABEL] !== undefined)
      this.#planes.wake()
  }

  /** Returns a function that brings the nodes up to date, and returns the translation. It rejects as `DefinitionWriter`. */
  #definitionsStep(definitions: DefinitionWriter, signal: AbortSignal): () => Promise<Output> {
    /** When the definitions were last read. Null after a failure: the state of the nodes is then unknown. */
    let knownAtMs: number | null = null
    let lostBefore = 0
    let logged: readonly string[] = []
    const translator = new Translator()
    const plugins = new CheckedPlugins({
      onChecked: () => this.#translation.wake(),
      onError: (reason) =>
        this.#options.logger.warn({ reason }, 'a RoutePlugins cannot be checked; retrying'),
      signal,
    })
    return async () => {
      let readAtMs = knownAtMs
      knownAtMs = null
      if (readAtMs === null || definitions.isWaiting || performance.now() - readAtMs >= RESYNC_MS) {
        await definitions.read()
        translator.retry()
        readAtMs = performance.now()
      }
      const RoutePlugins = await plugins.select(this.#objects.RoutePlugins)
      const output = translator.translate({ ...this.#objects, RoutePlugins })
      const lost = this.#informers.reduce((sum, { lostCount }) => sum + lostCount, 0)
      const hasLostObjects = lost > lostBefore
      lostBefore = lost
      const { GatewayClass, IngressClass } = this.#objects
      const confirmed = [...GatewayClass.values(), ...IngressClass.values()].flatMap(
        ({ metadata }) => metadata.annotations?.[CONFIRM_ANNOTATION]?.split(/[\s,]+/) ?? [],
      )
      await definitions.write(output.definitions, signal, { hasLostObjects, confirmed })
      const reports = definitions.held.reports.map(({ message }) => message)
      for (const reason of reports)
        if (!logged.includes(reason)) this.#options.logger.warn({ reason }, 'a change is held back')
      logged = reports
      knownAtMs = readAtMs
      return output
    }
  }

  /** Three loops, so that slow statuses or pods never delay a route. Never rejects. */
  async #lead(signal: AbortSignal): Promise<void> {
    const { client, control, logger } = this.#options
    const objects = this.#objects
    const definitions = new DefinitionWriter(control)
    const planes = new DataPlanes({
      ...this.#options,
      deployments: this.#deployments?.objects ?? new Map(),
      services: objects.Service,
    })
    const statuses = new StatusWriter({ client, objects, definitions, logger })
    /** The last translation whose definitions the nodes have. */
    let written: Output | null = null
    const writeDefinitions = this.#definitionsStep(definitions, signal)
    let appliedAtMs = performance.now()
    const loop = (what: string, wakeup: Wakeup, run: () => Promise<number>) =>
      repeat(wakeup, signal, run, (error) =>
        logger.warn({ reason: describeError(error) }, `${what} cannot be written; retrying`),
      )
    await Promise.all([
      loop('definitions', this.#translation, async () => {
        if (!this.isReady) return RESYNC_MS
        written = await writeDefinitions()
        for (const each of [this.#planes, this.#statuses]) each.wake()
        return definitions.isWaiting ? GATEWAYS_POLL_MS : RESYNC_MS
      }),
      loop('gateways', this.#planes, async () => {
        if (written === null) return RESYNC_MS
        if (performance.now() - appliedAtMs > 5 * RESYNC_MS) {
          planes.forget()
          appliedAtMs = performance.now()
        }
        const isComplete = await planes
          .write(written.planes, signal, definitions.held)
          .catch((error: unknown) => {
            planes.forget()
            throw error
          })
        this.#statuses.wake()
        return isComplete ? RESYNC_MS : GATEWAYS_POLL_MS
      }),
      loop('statuses', this.#statuses, async () => {
        const output = written
        if (output === null) return RESYNC_MS
        const { items } = await control.call(GATEWAYS.listGateways)
        const gateways = Map.groupBy(
          items.filter(({ connected }) => connected),
          ({ group }) => group,
        )
        const fleet = {
          gateways,
          planes: new Map(output.planes.map((plane) => [plane.group, planes.stateOf(plane)])),
        }
        const isWaiting = await statuses.write(output, fleet, {
          signal,
          isOutdated: () => written !== output,
        })
        return isWaiting ? GATEWAYS_POLL_MS_MIN : GATEWAYS_POLL_MS
      }),
    ])
  }
}

/** Releases of Helm are large, and of ConfigMaps only CA certificates and headers are read. */
const SELECTIONS: Readonly<
  Record<
    string,
    | {
        readonly query?: Record<string, string>
        readonly trim?: (object: DataObject) => DataObject
      }
    | undefined
  >
> = {
  Secret: {
    query: { fieldSelector: 'type!=helm.sh/release.v1,type!=kubernetes.io/service-account-token' },
    trim: ({ metadata, type = '', data = {} }) => ({
      metadata: { ...metadata, annotations: {} },
      type,
      data,
    }),
  },
  ConfigMap: {
    trim: ({ metadata, data = {} }) => ({
      metadata: { ...metadata, annotations: {} },
      data: areHeaders(data) ? data : { 'ca.crt': data['ca.crt'] ?? '' },
    }),
  },
}

/** Remembers that something has changed, until its loop has run. */
class Wakeup {
  #woken = Promise.withResolvers<void>()

  wake(): void {
    this.#woken.resolve()
  }

  /** Resolves after `wake`, after a time, or on abort. */
  async wait(ms: number, signal: AbortSignal): Promise<void> {
    const wake = (): void => this.wake()
    const timer = setTimeout(wake, signal.aborted ? 0 : ms)
    signal.addEventListener('abort', wake)
    await this.#woken.promise
    signal.removeEventListener('abort', wake)
    clearTimeout(timer)
    // Changes that have arrived together share one run.
    await setImmediate()
    this.#woken = Promise.withResolvers()
  }
}

/** Calls `run` whenever woken. It returns the longest time until the next call. */
async function repeat(
  wakeup: Wakeup,
  signal: AbortSignal,
  run: () => Promise<number>,
  onError: (error: unknown) => void,
): Promise<void> {
  for (let failures = 0; !signal.aborted;) {
    try {
      const pauseMs = await run()
      failures = 0
      await wakeup.wait(pauseMs, signal)
    } catch (error) {
      if (!signal.aborted) onError(error)
      await sleep(backoffMs(failures++, 100, 10_000), undefined, { signal }).catch(() => {})
    }
  }
}

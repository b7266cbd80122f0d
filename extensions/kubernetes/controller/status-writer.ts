import { hash } from 'node:crypto'
import type { Gateway } from '#shared/api/gateways.ts'
import { describeError } from '#shared/base/errors.ts'
import { hasStatus, type KubernetesClient } from '../../discovery/kubernetes/client.ts'
import { objectKey, type KubeObject } from '../../discovery/kubernetes/informer.ts'
import type { Logger } from '#shared/base/logger.ts'
import { canonicalJson } from '#shared/text/canonical-json.ts'
import { resourcePath, RESOURCES, type Objects } from '../objects.ts'
import {
  buildCondition,
  Fault,
  objectId,
  type Condition,
  type Output,
  type Source,
} from '../translate/output.ts'
import type { PlaneState } from './data-planes.ts'
import type { DefinitionWriter } from './definitions.ts'
import { nextStatus, type StoredStatus } from './status.ts'

/** Calls to the API server at the same time. */
const WRITES_MAX = 8
/** Gateways nearly always apply a change within this time. Waiting for them saves a status that says "pending". */
const PATIENCE_MS = 1_000

/** What is known about the gateways, by group. */
export type Fleet = {
  readonly gateways: ReadonlyMap<string, readonly Gateway[]>
  readonly planes: ReadonlyMap<string, PlaneState>
}

type Options = {
  readonly client: KubernetesClient
  readonly objects: Objects
  readonly definitions: DefinitionWriter
  readonly logger: Logger
}

/** Writes statuses and Events, and only those that differ from what is stored. */
export class StatusWriter {
  readonly #options: Options
  /** By `objectId`: since when it has waited for gateways that are connected. */
  #waitingSince: ReadonlyMap<string, number> = new Map()
  /** Objects whose version in the informer is outdated by a write. */
  readonly #written = new WeakSet<KubeObject>()
  /** By object: the inputs for which its stored status was found to be right. */
  readonly #settled = new WeakMap<KubeObject, string>()
  #events: ReadonlySet<string> = new Set()

  constructor(options: Options) {
    this.#options = options
  }

  /** Returns whether another call is needed soon, even if nothing changes. Stops early once `isOutdated` returns true. Never rejects. */
  async write(
    output: Output,
    fleet: Fleet,
    { signal, isOutdated }: { readonly signal: AbortSignal; readonly isOutdated: () => boolean },
  ): Promise<boolean> {
    const { objects } = this.#options
    const waitingSince = new Map<string, number>()
    const now = new Date().toISOString().replace(/\.\d+/, '')
    const writes = [...output.statuses].flatMap(([id, { kind, object: translated, status }]) => {
      const object: (KubeObject & { readonly status?: unknown }) | undefined = objects[kind].get(
        objectKey(translated),
      )
      // A newer generation gets its status after its translation.
      if (
        object === undefined ||
        this.#written.has(object) ||
        object.metadata.uid !== translated.metadata.uid ||
        object.metadata.generation !== translated.metadata.generation
      )
        return []
      const source = { kind, object }
      let isWaiting = false
      const settle = (condition: Condition, wasTrue: boolean): Condition => {
        const fault = this.#findFault(source, condition, fleet)
        if (fault === undefined || (fault === BEHIND && wasTrue)) return condition
        isWaiting ||= fault === BEHIND
        return buildCondition(condition.type, fault)
      }
      const stored = (object.status ?? {}) as StoredStatus // The API server has validated it.
      const next = nextStatus(source, status, stored, {
        settle,
        now,
        addressesOf: (group) => fleet.planes.get(group)?.addresses ?? [],
      })
      const since = this.#waitingSince.get(id) ?? performance.now()
      if (isWaiting) waitingSince.set(id, since)
      const text = JSON.stringify(next)
      if (
        this.#settled.get(object) === text ||
        (isWaiting && performance.now() - since < PATIENCE_MS)
      )
        return []
      if (canonicalJson(next) !== canonicalJson(stored)) return { source, next }
      this.#settled.set(object, text)
      return []
    })
    this.#waitingSince = waitingSince
    await this.#put(writes, signal, isOutdated)
    await this.#writeEvents(output, signal)
    return waitingSince.values().some((since) => performance.now() - since < 10 * PATIENCE_MS)
  }

  async #put(
    writes: readonly { readonly source: Source; readonly next: object }[],
    signal: AbortSignal,
    isOutdated: () => boolean,
  ): Promise<void> {
    const { client, logger } = this.#options
    let isFailing = false
    // The newest objects come last, and someone is most likely to wait for those.
    const queue = writes.toReversed().values()
    const work = async (): Promise<void> => {
      for (const {
        source: { kind, object },
        next,
      } of queue) {
        const body = { ...object, apiVersion: RESOURCES[kind][0], kind, status: next }
        try {
          await client.call('PUT', `${resourcePath(RESOURCES[kind], object.metadata)}/status`, {
            body,
            signal,
          })
          this.#written.add(object)
        } catch (error) {
          // After a conflict, the informer delivers the newer version.
          if (hasStatus(error, 404, 409)) this.#written.add(object)
          else if (!isFailing && !signal.aborted)
            logger.warn({ reason: describeError(error) }, 'a status cannot be written')
          isFailing ||= !hasStatus(error, 404, 409)
        }
        if (isOutdated() || signal.aborted) return
      }
    }
    await Promise.all(Array.from({ length: WRITES_MAX }, work))
  }

  #findFault(
    source: Source,
    { type, status, awaits: group }: Condition,
    { gateways, planes }: Fleet,
  ): Fault | undefined {
    const { definitions } = this.#options
    const id = objectId(source)
    const refusal = definitions.faults.get(id)
    const isRoute = source.kind.endsWith('Route')
    if (
      refusal !== undefined &&
      status === 'True' &&
      (group !== undefined || (isRoute && type === 'Accepted'))
    )
      return new Fault(isRoute ? 'UnsupportedValue' : 'Invalid', refusal)
    if (group === undefined) return undefined
    const plane = planes.get(group)
    if (!isRoute && plane?.fault !== undefined)
      return plane.fault.reason === 'Pending' ? BEHIND : plane.fault
    const own = gateways.get(group) ?? []
    if (own.length === 0 || plane?.readyCount === 0)
      return new Fault('Pending', `no gateway of the group ${group} is ready`)
    const quarantined = own
      .flatMap((each) => each.quarantined)
      // A closed port may be the one that a route needs.
      .find(
        ({ kind, name }) =>
          definitions.ownerOf(kind, name) === id || (isRoute && kind === 'Listener'),
      )
    if (quarantined !== undefined)
      return new Fault(
        'Invalid',
        `a gateway cannot use the ${quarantined.kind} ${quarantined.name}: ${quarantined.reason}`,
      )
    const revision = definitions.requiredRevision(id, group)
    // A pod that is ready but not connected may serve an old config.
    const isServed =
      own.length >= (plane?.readyCount ?? 0) &&
      own.every((each) => each.revision !== null && each.revision >= revision)
    return isServed ? undefined : BEHIND
  }

  /** An Event has a name that follows from its contents, so a restart repeats none. */
  async #writeEvents({ events, statuses, planes }: Output, signal: AbortSignal): Promise<void> {
    const { client, logger } = this.#options
    const refused = [...this.#options.definitions.faults].flatMap(([id, message]) => {
      const source = statuses.get(id)
      return source === undefined ? [] : { ...source, reason: 'Refused', message }
    })
    // A deleted object cannot have an Event.
    const classes = [...statuses.values(), ...planes.map(({ source }) => source)].filter(
      ({ kind }) => kind.endsWith('Class'),
    )
    const held = this.#options.definitions.held.reports.flatMap(({ owners, reason, message }) =>
      [...classes, ...[...owners].flatMap((id) => statuses.get(id) ?? [])].map((source) => ({
        ...source,
        reason,
        message,
      })),
    )
    const current = new Set<string>()
    for (const { kind, object, reason, message } of [...events, ...refused, ...held]) {
      const { name, namespace = 'default', uid, generation } = object.metadata
      const eventName = `${name.slice(0, 200).replace(/[.-]+$/, '')}.${hash('sha256', JSON.stringify([uid, generation, reason, message])).slice(0, 16)}`
      const time = new Date().toISOString()
      const involvedObject = {
        apiVersion: RESOURCES[kind][0],
        kind,
        name,
        namespace: object.metadata.namespace,
        uid,
      }
      const body = {
        metadata: { name: eventName },
        involvedObject,
        type: 'Warning',
        reason,
        message,
        source: { component: 'raftway' },
        count: 1,
        firstTimestamp: time,
        lastTimestamp: time,
      }
      try {
        if (!this.#events.has(eventName))
          await client.call('POST', resourcePath(['v1', 'events'], { namespace }), { body, signal })
      } catch (error) {
        if (!hasStatus(error, 409) && !signal.aborted)
          logger.warn({ reason: describeError(error) }, 'an Event cannot be written')
      }
      current.add(eventName)
    }
    this.#events = current
  }
}

const BEHIND = new Fault('Pending', 'some gateways do not serve it yet')

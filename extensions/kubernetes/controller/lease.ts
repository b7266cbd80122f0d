import { setTimeout as sleep } from 'node:timers/promises'
import { describeError } from '#shared/base/errors.ts'
import { hasStatus, type KubernetesClient } from '../../discovery/kubernetes/client.ts'
import type { KubeObject } from '../../discovery/kubernetes/informer.ts'
import type { Logger } from '#shared/base/logger.ts'
import { resourcePath } from '../objects.ts'

const LEASES = ['coordination.k8s.io/v1', 'leases'] as const
const NAME = 'raftway-controller'

type Lease = KubeObject & {
  readonly spec: {
    readonly holderIdentity?: string
    readonly leaseDurationSeconds?: number
    readonly renewTime?: string
  }
}

export type LeaseOptions = {
  readonly client: KubernetesClient
  readonly namespace: string
  readonly identity: string
  /** Others take over after this time without a renewal. The holder gives up after two thirds of it. */
  readonly leaseSeconds: number
  readonly logger: Logger
}

/**
 * Runs `work` whenever this process holds the Lease, until `stop` aborts. `work` gets a signal that aborts before another process can take
 * over, and must not reject. Expiry is measured by this process's clock, from when it saw the Lease change.
 */
export async function whileLeading(
  options: LeaseOptions,
  stop: AbortSignal,
  work: (signal: AbortSignal) => Promise<void>,
): Promise<void> {
  const { leaseSeconds, logger } = options
  const election = new Election(options)
  let term: {
    readonly lost: AbortController
    readonly done: Promise<void>
    readonly timer: NodeJS.Timeout
  } | null = null
  const resign = async (): Promise<void> => {
    clearTimeout(term?.timer)
    term?.lost.abort()
    await term?.done
    term = null
  }
  while (!stop.aborted) {
    const isHeld = await election.write(options.identity, stop).catch((error: unknown) => {
      if (!stop.aborted)
        logger.warn({ reason: describeError(error) }, 'the Lease cannot be written')
      return null
    })
    if (term !== null && (isHeld === false || term.lost.signal.aborted)) {
      logger.warn({}, 'this controller no longer leads')
      await resign()
    } else if (isHeld === true && term === null) {
      logger.info({}, 'this controller leads')
      const lost = new AbortController()
      term = {
        lost,
        done: work(lost.signal),
        timer: setTimeout(() => lost.abort(), (2_000 * leaseSeconds) / 3),
      }
    } else if (isHeld === true) term?.timer.refresh()
    await sleep((1_000 * leaseSeconds) / 8, undefined, { signal: stop }).catch(() => {})
  }
  const wasLeading = term !== null
  await resign()
  // Otherwise the next controller would wait for the expiry.
  if (wasLeading) await election.write('').catch(() => {})
}

class Election {
  readonly #options: LeaseOptions
  #seen = { version: '', atMs: 0 }

  constructor(options: LeaseOptions) {
    this.#options = options
  }

  /** Sets the holder, unless another process holds the Lease. Returns whether it did. */
  async write(holderIdentity: string, stop?: AbortSignal): Promise<boolean> {
    const { client, namespace, identity, leaseSeconds } = this.#options
    // A late response must not start or extend a term that has ended for the others.
    const signal = AbortSignal.any([
      AbortSignal.timeout(Math.floor((1_000 * leaseSeconds) / 4)),
      ...(stop ? [stop] : []),
    ])
    const path = resourcePath(LEASES, { namespace, name: NAME })
    const lease = await client.call<Lease>('GET', path, { signal }).catch((error: unknown) => {
      if (!hasStatus(error, 404)) throw error
    })
    const version = lease?.metadata.resourceVersion ?? ''
    if (version !== this.#seen.version) this.#seen = { version, atMs: performance.now() }
    const { holderIdentity: holder = '', leaseDurationSeconds = leaseSeconds } = lease?.spec ?? {}
    if (
      holder !== '' &&
      holder !== identity &&
      performance.now() - this.#seen.atMs < 1_000 * leaseDurationSeconds
    )
      return false
    const spec = {
      holderIdentity,
      leaseDurationSeconds: leaseSeconds,
      renewTime: new Date().toISOString().replace('Z', '000Z'),
    }
    const body = { metadata: lease?.metadata ?? { name: NAME }, spec }
    try {
      await (lease
        ? client.call('PUT', path, { body, signal })
        : client.call('POST', resourcePath(LEASES, { namespace }), { body, signal }))
      return true
    } catch (error) {
      if (hasStatus(error, 409)) return false
      throw error
    }
  }
}

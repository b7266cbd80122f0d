import type { CompiledRoute } from '#shared/routing/types.ts'
import type { TeamConsumers } from '../callers/consumers/team-consumers.ts'
import type { Identity } from '../callers/consumers/identity.ts'
import type { Plugins } from './phases/route-plugins.ts'
import type { RequestContext } from './context.ts'

type RevocationCheckDependencies = {
  readonly consumers: TeamConsumers
  readonly plugins: Pick<Plugins, 'isRevoked'>
  /** Milliseconds since 1970. */
  readonly epochMs: () => number
}

/** Checks whether the credentials of long requests are still valid. */
export class RevocationCheck {
  readonly #dependencies: RevocationCheckDependencies

  constructor(dependencies: RevocationCheckDependencies) {
    this.#dependencies = dependencies
  }

  /** The callers of a request. Empty on routes without authentication. */
  of({ identity, access: { others: otherIdentities } }: RequestContext): Caller[] {
    return identity === null ? [] : [identity, ...otherIdentities].map((each) => new Caller(each))
  }

  /** Whether every credential is still valid. `route`: its current version, or null if it was removed. */
  areGood(
    callers: readonly Caller[],
    route: CompiledRoute | null,
    context: RequestContext,
  ): boolean {
    const { plugins, consumers, epochMs } = this.#dependencies
    return callers.every(
      (caller) =>
        caller.isGood(consumers, route, epochMs()) &&
        (route === null || !plugins.isRevoked(route, caller.identity, context)),
    )
  }
}

/** One credential of a request, with the result of its last check. */
export class Caller {
  readonly identity: Identity
  #version = -1
  #stamp = -1
  #untilMs = Infinity

  constructor(identity: Identity) {
    this.identity = identity
  }

  isGood(consumers: TeamConsumers, route: CompiledRoute | null, nowMs: number): boolean {
    const { consumer } = this.identity
    if (consumer !== null && this.#version !== consumers.version) {
      this.#version = consumers.version
      const stamp = consumers.stampOf(consumer.name)
      // Tens of thousands of streams may be open, and most changes concern other Consumers.
      if (stamp !== this.#stamp) this.#untilMs = this.identity.validity(this.identity)
      this.#stamp = stamp
      if (route !== null && !consumers.of(route.traits.team).includes(consumer)) this.#untilMs = 0
    }
    return nowMs < this.#untilMs
  }
}

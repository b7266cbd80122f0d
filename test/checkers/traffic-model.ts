// Random traffic in the form that gateways report during a rollout.
import { RecentTraffic } from '#gateway/base/metrics/recent-traffic.ts'
import { resultKind, type MeasuredTraffic } from '#shared/protocols/rollout-protocol.ts'
import type { Random } from '#shared/base/random.ts'

/** Returns the API, the status and the duration of a request, or null if it never arrives. */
export type Behaviour = (random: Random) => readonly [string | null, number, number] | null

/** Half of the requests go to the API `orders`. 2 % of all fail. */
export const STEADY: Behaviour = (random) => [
  random.fraction() < 0.5 ? 'orders' : 'other',
  random.fraction() < 0.02 ? 500 : 200,
  random.fraction() < 0.05 ? 30 : 3,
]

function onOrders(change: Behaviour): Behaviour {
  return (random) => (random.fraction() < 0.5 ? change(random) : ['other', 200, 3])
}

/** Changes to `orders` that a rollout must halt. */
export const BAD_CHANGES: Readonly<Record<string, Behaviour>> = {
  'errors in a fifth of the requests': onOrders((random) => [
    'orders',
    random.fraction() < 0.2 ? 502 : 200,
    3,
  ]),
  'no route': onOrders(() => [null, 404, 1]),
  'a key that nobody has': onOrders(() => ['orders', 401, 1]),
  'a missing role': onOrders((random) => ['orders', random.fraction() < 0.5 ? 403 : 200, 1]),
  'a low limit': onOrders((random) => ['orders', random.fraction() < 0.3 ? 429 : 200, 1]),
  'another API that matches everything': () => ['other', 200, 3],
  'a target that rejects everything': onOrders(() => ['orders', 422, 3]),
  'clients that give up': onOrders((random) => ['orders', random.fraction() < 0.3 ? 0 : 200, 3]),
  'a redirect loop': onOrders(() => ['orders', 301, 1]),
  'a slow target': onOrders(() => ['orders', 200, 300]),
}

/** A gateway that serves a steady number of requests per second. */
export class ModelGateway {
  readonly #traffic = new RecentTraffic(0)
  readonly #random: Random
  readonly #perSecond: number
  #nowMs = 0

  /** It has served `past` for `pastMs`. */
  constructor(random: Random, perSecond: number, pastMs = 10_000, past = STEADY) {
    this.#random = random
    this.#perSecond = perSecond
    this.serve(past, pastMs)
  }

  serve(behaviour: Behaviour, ms: number): void {
    this.#nowMs += ms
    for (let left = (this.#perSecond * ms) / 1_000; left > 0; left--) {
      const request = behaviour(this.#random)
      if (request === null) continue
      const [api, status, durationMs] = request
      this.#traffic.add(api, resultKind(status || 499, null), durationMs, this.#nowMs)
    }
  }

  measure(id: string, step: number): MeasuredTraffic {
    return this.#traffic.measure({ id, step, apis: ['orders'] }, this.#nowMs)
  }
}

/** Returns one of the choices, each with the same chance. */
export function oneOf<T>(random: Random, choices: readonly T[]): T {
  return choices[random.below(choices.length)]!
}

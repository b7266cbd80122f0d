import { hashText } from '../../upstream/balance.ts'

/** Each step of the queue looks at every caller of an API. Beyond this many, new ones are hashed into as many groups. */
const CALLERS_MAX = 128

/** Whose turns an item uses. */
export type SchedulingKey = { readonly team: string; readonly api: string; readonly caller: string }

/** Something that waits, and the memory that it holds. */
type SizedItem = { readonly bytes: number }

/** One party in a fair queue, with the time that it has used since the queue was last empty. */
type Share<Waiting> = { usedMs: number; bytes: number; readonly waiting: Waiting }

/**
 * Orders work by team, within a team by API, and within an API by caller. The party that has used the least time is next, and one that
 * starts to wait begins where the others are, so it cannot save up time.
 * Source: start-time fair queueing, Goyal, Vin and Cheng 1996.
 */
export class FairQueue<Item extends SizedItem> {
  readonly #teams = new Shares<Shares<Shares<Item[]>>>()
  #bytes = 0

  get isEmpty(): boolean {
    return this.#bytes === 0
  }

  /** The sum over all waiting items. */
  get bytes(): number {
    return this.#bytes
  }

  /** `item.bytes` must be above 0. */
  add({ team: teamName, api: apiName, caller: callerName }: SchedulingKey, item: Item): void {
    const team = this.#teams.join(teamName, () => new Shares())
    const api = team.waiting.join(apiName, () => new Shares())
    const { byName } = api.waiting
    const isSeparate = byName.size < CALLERS_MAX || byName.has(callerName)
    const name = isSeparate ? callerName : ` ${hashText(callerName) % CALLERS_MAX}`
    const caller = api.waiting.join(name, () => [])
    caller.waiting.push(item)
    this.#count(team, api, caller, item.bytes)
  }

  /** Removes the next item. Call `charge` with the time that it took, before the next `dequeue`. Null: nothing waits. */
  dequeue(): { readonly item: Item; readonly charge: (ms: number) => void } | null {
    const team = this.#teams.next()
    const api = team?.waiting.next()
    const caller = api?.waiting.next()
    const item = caller?.waiting.shift()
    if (!team || !api || !caller || item === undefined) return null
    this.#count(team, api, caller, -item.bytes)
    return {
      item,
      charge: (ms) => {
        team.usedMs += ms
        api.usedMs += ms
        caller.usedMs += ms
        api.waiting.dropIdle()
        team.waiting.dropIdle()
        this.#teams.dropIdle()
      },
    }
  }

  /** Removes the newest item of the caller that holds the most memory, in the API and team that hold the most. Null: it may not be removed. */
  evict(mayEvict: (item: Item) => boolean): Item | null {
    const team = this.#teams.lowest(({ bytes }) => -bytes)
    const api = team?.waiting.lowest(({ bytes }) => -bytes)
    const caller = api?.waiting.lowest(({ bytes }) => -bytes)
    const item = caller?.waiting.findLast(mayEvict)
    if (!team || !api || !caller || item === undefined) return null
    caller.waiting.splice(caller.waiting.lastIndexOf(item), 1)
    this.#count(team, api, caller, -item.bytes)
    return item
  }

  #count(team: Share<unknown>, api: Share<unknown>, caller: Share<unknown>, bytes: number): void {
    this.#bytes += bytes
    team.bytes += bytes
    api.bytes += bytes
    caller.bytes += bytes
  }
}

/** The parties at one level of the queue. */
class Shares<Waiting> {
  readonly byName = new Map<string, Share<Waiting>>()
  /** The time that the party of the latest turn had used before it. */
  #virtualMs = 0

  join(name: string, create: () => Waiting): Share<Waiting> {
    const share = this.byName.get(name) ?? { usedMs: 0, bytes: 0, waiting: create() }
    share.usedMs = Math.max(share.usedMs, this.#virtualMs)
    this.byName.set(name, share)
    return share
  }

  next(): Share<Waiting> | null {
    const share = this.lowest(({ usedMs }) => usedMs)
    if (share !== null) this.#virtualMs = share.usedMs
    return share
  }

  /** Among the parties that wait. */
  lowest(valueOf: (share: Share<Waiting>) => number): Share<Waiting> | null {
    let found: Share<Waiting> | null = null
    for (const share of this.byName.values())
      if (share.bytes > 0 && (found === null || valueOf(share) < valueOf(found))) found = share
    return found
  }

  /** A party that is ahead of those that wait is remembered. Otherwise one connection with long steps would get every other turn. */
  dropIdle(): void {
    const isEmpty = this.lowest(() => 0) === null
    for (const [name, { bytes, usedMs }] of this.byName)
      if (isEmpty || (bytes === 0 && usedMs <= this.#virtualMs)) this.byName.delete(name)
  }
}

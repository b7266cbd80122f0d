import type { Definition } from '../../../shared/definitions/kinds.ts'
import type { RateLimitSpec } from '../../../shared/definitions/consumers/rate-limit.ts'
import type { Entitled } from '../../../shared/callers/entitlements.ts'
import { HeldLimits, type HeldLimit } from './held-limits.ts'
import { COUNTERS_READ_MAX } from '../../../shared/limits.ts'
import { EVERYWHERE } from '../../../shared/callers/merge-limits.ts'
import type { GatewayReadings } from '../../../shared/protocols/reading-protocol.ts'
import type { ApiContext } from '../context.ts'
import type { Sees } from '../definitions/shown.ts'
import { sliced } from '../../../shared/process/slices.ts'

type Consumer = Extract<Definition, { kind: 'Consumer' }>

/** The state of one counter of a limit. */
type UsageItem = {
  /** Name of the API key, if keys are counted separately. */
  readonly key?: string
  /** The gateway that counts; omitted if all gateways count together. */
  readonly gateway?: string
  /** Index of the worker in its gateway, if each worker counts separately. */
  readonly worker?: number
  readonly used: number
  readonly left: number
  readonly resetSeconds: number
}

/**
 * The rate limits of a Consumer and their current usage. Omits Apis that the caller may not see. `silent`: gateways
 * that did not respond. Rejects with OVERLOADED.
 */
export async function limitUsage(
  api: ApiContext,
  {
    consumer,
    entitled,
    sees,
  }: { readonly consumer: Consumer; readonly entitled: Entitled; readonly sees: Sees },
): Promise<{ readonly limits: readonly object[]; readonly silent: readonly object[] }> {
  const holding = new HeldLimits(consumer, entitled)
  const found = api.plane.state.get('Defaults', 'default')
  const defaults = found?.kind === 'Defaults' ? (found.spec.plugins ?? null) : null
  for await (const definition of sliced(api.plane.state.view('Api'))) {
    if (definition.kind === 'Api' && sees(definition))
      holding.addApi(definition.name, definition.spec, defaults)
  }
  const held = holding.all()
  const counters = held
    .flatMap(({ limit, bucket, counters: own }) =>
      (own ?? []).map(({ key }) => ({ limit: countedOf(limit), bucket, key })),
    )
    .slice(0, COUNTERS_READ_MAX)
  const answers = counters.length === 0 ? [] : await api.readings.read(counters)
  const sorted = answers.toSorted((a, b) => (a.gateway < b.gateway ? -1 : 1))
  let at = 0
  const limits = held.map((each) => {
    const from = at
    at += each.counters?.length ?? 0
    return limitItem(each, at > COUNTERS_READ_MAX ? null : usageOf(each, from, sorted))
  })
  return { limits, silent: counters.length === 0 ? [] : silentOf(api, answers) }
}

/** The gateways need only these members. The others may be long. */
function countedOf({ name, limit, windowMs, algorithm, burst, by, scope }: RateLimitSpec) {
  return { name, limit, windowMs, algorithm, burst, by, scope }
}

/** Null if the usage cannot be determined. `first`: index of the limit's first counter in the question. */
function usageOf(
  { limit, counters }: HeldLimit,
  first: number,
  answers: readonly GatewayReadings[],
): readonly UsageItem[] | null {
  if (counters === null) return null
  const { limit: rate = 0, burst = rate, algorithm, scope } = limit
  const most = rate === 0 ? 0 : burst
  return counters.flatMap(({ credential }, at) => {
    const items = answers.flatMap(({ gateway, readings }) =>
      (readings[first + at] ?? []).map(({ left, resetMs }, worker): UsageItem => ({
        ...(credential === null ? {} : { key: credential }),
        gateway,
        ...(scope === 'worker' ? { worker } : {}),
        used: Math.max(0, most - left),
        left,
        resetSeconds: Math.ceil(resetMs / 1_000),
      })),
    )
    return scope === 'cluster' && algorithm !== 'concurrency' ? newestOf(items) : items
  })
}

/** Every gateway has the total count. The highest one is the most complete. */
function newestOf(items: readonly UsageItem[]): readonly UsageItem[] {
  const [most] = items.toSorted((a, b) => b.used - a.used)
  if (most === undefined) return []
  const { gateway: _, ...item } = most
  return [item]
}

function limitItem({ limit, from, bucket }: HeldLimit, usage: readonly UsageItem[] | null): object {
  // Does not show who else is exempt from the limit.
  const { exempt: _, bucket: __, ...told } = limit
  return { ...told, ...(bucket === EVERYWHERE ? {} : { bucket }), from, usage }
}

/** Known gateways that did not respond. */
function silentOf({ gateways }: ApiContext, answers: readonly GatewayReadings[]): object[] {
  const answered = new Set(answers.map(({ gateway }) => gateway))
  return gateways
    .list()
    .filter(({ status }) => !answered.has(status.name))
    .map(({ status: { name, node, connected, report } }) => ({
      gateway: name,
      node,
      connected,
      version: report?.version ?? null,
    }))
}

import { HeldLimits } from '#control-plane/fleet/held-limits.ts'
import { mergeEntitlements } from '#shared/callers/entitlements.ts'
import type { ApiSpec } from '#shared/definitions/api.ts'
import type { ConsumerSpec } from '#shared/definitions/consumers/consumer.ts'
import type { PlanSpec } from '#shared/definitions/consumers/plan.ts'
import type { PluginBench } from './plugin-bench.ts'

/** `NAME BUCKET LEFT` of all limits for ada. */
export async function readingsOf(
  { worker }: PluginBench,
  { api, ada, gold }: { api: Partial<ApiSpec>; ada: ConsumerSpec; gold: PlanSpec },
): Promise<string[]> {
  const held = new HeldLimits(
    { name: 'ada', spec: ada },
    mergeEntitlements(ada, new Map([['gold', gold]])),
  )
  held.addApi('shop', { routes: [{ path: '/' }], ...api }, null)
  const asked = held
    .all()
    .flatMap(({ limit, bucket, counters }) =>
      (counters ?? []).map(({ key }) => ({ limit, bucket, key })),
    )
  const readings = await worker.readCounters(asked)
  return asked.map(({ limit, bucket }, at) => {
    const left = readings[at]?.map((each) => each.left).join()
    return `${limit.name} ${bucket} ${left}`
  })
}

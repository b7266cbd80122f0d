// Goal: any plugin can charge limits in a unit. Method: the code of a plugin is replaced by one that charges the amount in the query.
import '#test/kit/test-plugins.ts'
import { expect, onTestFinished, test } from 'vitest'
import { loadPluginCode } from '#gateway/request/phases/code.ts'
import type { CompiledPlugin } from '#gateway/request/phases/plugin.ts'
import type { RequestContext } from '#gateway/request/context.ts'
import { api, targets } from '../../support/definitions.ts'
import { startImpatientWorker } from '../../support/one-worker.ts'
import { startTarget } from '../../support/target.ts'

const amountIn = ({ exchange }: RequestContext): number => Number(exchange.query)

/** Returns the status for each amount. The limit is 10. */
async function statusesOf(
  count: 'query-cost' | 'tokens',
  phases: CompiledPlugin,
  amounts: readonly number[],
): Promise<number[]> {
  const target = await startTarget((_request, response) => response.end())
  onTestFinished(() => target.close())
  const pluginCode = new Map(await loadPluginCode()).set('test-code', () => phases)
  const worker = await startImpatientWorker({ pluginCode })
  onTestFinished(() => worker.stop())
  const limits = [
    {
      name: 'units',
      limit: 10,
      window: '1d',
      by: 'ip' as const,
      count,
      algorithm: 'token-bucket' as const,
    },
  ]
  worker.adopt(
    api('a', '/', targets(target.url), { plugins: { 'test-code': {}, 'test-limit': { limits } } }),
  )
  const statuses = []
  for (const amount of amounts) statuses.push((await fetch(`${worker.url}/?${amount}`)).status)
  return statuses
}

test('a request passes only if its whole query cost is left, and charges add up', async () => {
  const beforeLimits = (context: RequestContext) =>
    context.charge('query-cost', amountIn(context)) ?? context.charge('query-cost', 1)
  expect(await statusesOf('query-cost', { beforeLimits }, [6, 3, 2, 0])).toEqual([
    200, 429, 200, 429,
  ])
})

test('tokens are counted when the request ends, even beyond the limit, and need no model', async () => {
  const phases: CompiledPlugin = {
    beforeLimits: (context) => context.charge('input-tokens', 0),
    done: (context) => void context.charge('output-tokens', amountIn(context)),
  }
  expect(await statusesOf('tokens', phases, [9, 50, 1])).toEqual([200, 200, 429])
})

test('an invalid amount fails the request instead of passing it free of charge', async () => {
  const beforeLimits = (context: RequestContext) => context.charge('query-cost', amountIn(context))
  expect(await statusesOf('query-cost', { beforeLimits }, [-1, NaN, 1])).toEqual([500, 500, 200])
})

// A worker with an API that calls an internal API.
import type { IncomingMessage, ServerResponse } from 'node:http'
import { onTestFinished } from 'vitest'
import type { ApiSpec } from '#shared/definitions/api.ts'
import { hashApiKey } from '#shared/definitions/consumers/api-key.ts'
import type { QuotaSpec } from '#shared/schemas/quota.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { api, targets } from './definitions.ts'
import { startImpatientWorker, type OneWorker } from './one-worker.ts'
import { startTarget, type TestTarget } from './target.ts'

export const KEY = 'internal-test-key-of-24-letters'

type Bench = { readonly worker: OneWorker; readonly target: TestTarget }

/** `front` calls the internal API `orders`, which has the target. */
export async function bench(
  specs: { readonly front?: Partial<ApiSpec>; readonly orders?: Partial<ApiSpec> } = {},
  answer: (request: IncomingMessage, response: ServerResponse) => void = echo,
  more: readonly DefinitionInput[] = [],
): Promise<Bench> {
  const target = await startTarget(answer)
  onTestFinished(() => target.close())
  const worker = await startImpatientWorker(
    {},
    ...more,
    api('orders', '/', targets(target.url), { internal: true, ...specs.orders }),
    api('front', '/', { api: 'orders' }, specs.front),
  )
  onTestFinished(() => worker.stop())
  return { worker, target }
}

export function echo(request: IncomingMessage, response: ServerResponse): void {
  request.pipe(response)
}

export function consumer(quotas: QuotaSpec[] = []): DefinitionInput {
  const credentials = { keys: [{ name: 'k', hash: hashApiKey(KEY) }] }
  return { kind: 'Consumer', name: 'ada', spec: { credentials, quotas, roles: ['reader'] } }
}

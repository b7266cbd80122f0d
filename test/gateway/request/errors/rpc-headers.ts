// The headers by which a gateway recognizes clients of RPC protocols.
import { onTestFinished } from 'vitest'
import type { ApiSpec } from '#shared/definitions/api.ts'
import { BINARY } from '../../support/grpc-web.ts'
import { api, targets } from '../../support/definitions.ts'
import { startOneWorker, type OneWorker } from '../../support/one-worker.ts'
import { deadUrl } from '../../support/target.ts'

export async function gatewayWith(spec: Partial<ApiSpec>): Promise<OneWorker> {
  const worker = await startOneWorker(api('a', '/', targets(await deadUrl()), spec))
  onTestFinished(() => worker.stop())
  return worker
}

export const RPC_HEADERS: readonly Record<string, string>[] = [
  { 'content-type': 'application/connect+json' },
  { 'content-type': 'application/grpc' },
  { 'content-type': BINARY },
  { 'connect-protocol-version': '1' },
]

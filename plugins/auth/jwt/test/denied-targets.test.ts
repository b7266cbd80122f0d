import { expect, onTestFinished, test } from 'vitest'
import { startGateway } from '#gateway/main.ts'
import { SILENT } from '#shared/base/logger.ts'
import { api, targets } from '#test/gateway/support/definitions.ts'
import { startTarget } from '#test/gateway/support/target.ts'
import { temporaryFolder } from '#test/kit/folders.ts'
import { until } from '#test/kit/until.ts'
import { WatchedNode } from '#test/nodes/watched-node.ts'

test('keys are not loaded from an address that the gateway denies as a target', async () => {
  const node = await WatchedNode.start()
  onTestFinished(() => node.close())
  const issuer = await startTarget((_request, response) => response.end())
  onTestFinished(() => issuer.close())
  let warnings = 0
  const gateway = await startGateway(
    {
      name: 'gw1',
      controlUrls: [node.url],
      http: '127.0.0.1:0',
      status: '127.0.0.1:0',
      dataDir: temporaryFolder(),
      workers: 1,
      drainMs: 1_000,
      network: { denyTargets: ['127.0.0.1'] },
    },
    { ...SILENT, warn: () => void warnings++ },
  )
  onTestFinished(() => gateway.stop())
  const plugins = { jwt: { keys: [{ jwks: issuer.url }] } }
  await node.apply(api('jwt', '/jwt', targets('http://127.0.0.2:9'), { plugins }))
  const head = Buffer.from('{"alg":"RS256","kid":"k"}').toString('base64url')
  const claims = Buffer.from('{"iss":"i","exp":9999999999}').toString('base64url')
  const headers = { Authorization: `Bearer ${head}.${claims}.AAAA` }
  expect((await fetch(`http://127.0.0.1:${gateway.httpPort}/jwt`, { headers })).status).toBe(503)
  await until('the warning', () => warnings > 0)
  expect(issuer.requests).toEqual([])
})

import { expect, test } from 'vitest'
import { isSameButProgress } from '#shared/protocols/link-protocol.ts'
import type { GatewayReport } from '#shared/protocols/watch-protocol.ts'
import { sumTraffic } from '#shared/protocols/rollout-protocol.ts'

const REPORT: GatewayReport = { revision: 1, hash: 'a', version: '1', quarantined: [] }

/** Another value for every field. A new field of reports must be added here. */
const OTHER: Required<GatewayReport> = {
  revision: 2,
  hash: 'b',
  routes: 3,
  otherCluster: 'c1',
  version: '2',
  featureLevel: 2,
  plugins: ['tenant'],
  forgetAfterMs: 180_000,
  workers: 4,
  source: 'definitions',
  status: 'stopped',
  labels: { zone: 'a' },
  http: 'gw:80',
  installation: 'c0ffee',
  isReloaded: true,
  instance: 'x4Tq9b2k',
  rollout: { id: '12', step: 1, fault: null, now: sumTraffic([]), past: sumTraffic([]) },
  failing: [{ upstream: 'Api/pets', url: 'http://pets', reason: 'down' }],
  targets: [{ upstream: 'Api/pets', url: 'http://pets', state: 'down' }],
  targetsOmitted: 1,
  discoveryFailures: [{ upstream: 'Api/pets', reason: 'down', since: '2026-01-01T00:00:00.000Z' }],
  extensions: {},
  pluginLoads: [{ api: 'pets', plugin: 'validate', msPerSecond: 1 }],
  alarms: [{ name: 'disk', reason: 'full', since: '2026-01-01T00:00:00.000Z' }],
  quarantined: [{ kind: 'Api', name: 'pets', reason: 'no key' }],
}

test('every change needs a whole report, except progress and figures that can wait for the regular one', () => {
  const progress = Object.entries(OTHER).filter(([key, value]) =>
    isSameButProgress(REPORT, { ...REPORT, [key]: value }),
  )
  expect(progress.map(([key]) => key)).toEqual(['revision', 'hash', 'routes', 'pluginLoads'])
  expect(isSameButProgress(OTHER, structuredClone(OTHER))).toBe(true)
  expect(isSameButProgress(null, REPORT)).toBe(false)
})

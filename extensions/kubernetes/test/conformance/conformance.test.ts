// Goal: the controller and the gateways conform to the Gateway API. Method: its official suite, against the chart on a real cluster.
// @module-tag conformance
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { parse } from 'yaml'
import { kubernetesOf } from '#test/deploy/kubernetes/installation.ts'
import { sharedServer } from '#test/servers/shared-server.ts'
import { needs } from '#test/skips/needs.ts'
import { temporaryFolder } from '#test/kit/folders.ts'
import { prepareCluster, PROFILES, runSuite } from './suite.ts'

type Profile = {
  readonly name: string
  readonly core: { readonly result: string }
  readonly extended?: { readonly supportedFeatures?: readonly string[] }
}

const server = sharedServer('kubernetes-node')

test(
  'the conformance suite passes, with all core tests and at least 37 extended HTTP features',
  { ...needs('root', 'buildah', 'mmdebstrap', 'gateway-api-conformance'), timeout: 3_600_000 },
  async (context) => {
    const info = server.of(context)
    const dir = temporaryFolder()
    const [cluster, report] = [kubernetesOf(info, dir), join(dir, 'report.yaml')]
    await prepareCluster(cluster)
    expect(await runSuite(cluster, report, context.signal)).toBe(true)
    const { profiles } = parse(await readFile(report, 'utf8')) as { profiles: readonly Profile[] }
    const passed = profiles.filter(({ core }) => core.result === 'success')
    expect(passed.map(({ name }) => name).toSorted()).toEqual(PROFILES)
    const http = profiles.find(({ name }) => name === 'GATEWAY-HTTP')
    expect(http?.extended?.supportedFeatures?.length).toBeGreaterThanOrEqual(37)
  },
)

// `npx node test/compatibility/freeze.ts`: writes the formats and the fixtures of this build's feature level.
import '#test/kit/loaded.ts'
import assert from 'node:assert/strict'
import { mkdir, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { OWN_RELEASE } from '#shared/base/features.ts'
import { until } from '../kit/until.ts'
import { Cluster } from '../nodes/cluster.ts'
import {
  API_KEY,
  DEFINITIONS,
  fixturePath,
  packFolder,
  RELEASED_LEVEL,
  SEAL_KEYS,
  startFixtureGateway,
} from './fixtures.ts'
import { currentFormats } from './formats.ts'

const level = OWN_RELEASE.featureLevel
if (level <= RELEASED_LEVEL) {
  console.error(
    `Feature level ${level} is released. Add a feature with level ${level + 1} to shared/base/features.ts first.`,
  )
  process.exit(1)
}

const formats = fixturePath(level, 'formats.json')
await mkdir(dirname(formats), { recursive: true })
await writeFile(formats, `${JSON.stringify(currentFormats(), null, 2)}\n`)

const cluster = new Cluster(() => ({ sealKeys: SEAL_KEYS, diskReserveBytes: 2 ** 20 }))
try {
  await cluster.found(1)
  const [node, gatewayDir] = [cluster.node(0), join(cluster.dir, 'gateway')]
  const gateway = await startFixtureGateway(gatewayDir, node.url)
  const written = await fetch(`${node.url}/v1/transactions?wait=applied`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ operations: DEFINITIONS.map((each) => ({ op: 'put', ...each })) }),
  })
  assert.equal(written.status, 200, await written.text())
  const headers = { 'x-api-key': API_KEY }
  await until(
    'a request',
    async () => (await fetch(`http://127.0.0.1:${gateway.httpPort}/hello`, { headers })).ok,
  )
  // It reports its usage as it stops.
  await gateway.stop()
  const backup = await fetch(`${node.url}/v1/snapshot`)
  await writeFile(fixturePath(level, 'cluster.backup'), await backup.bytes())
  await node.stop()
  packFolder(node.dataDir, fixturePath(level, 'node.json.gz'))
  packFolder(gatewayDir, fixturePath(level, 'gateway.json.gz'))
} finally {
  await cluster.close()
}
console.log(`Froze feature level ${level} in test/compatibility/level-${level}/.`)

// Goal: builds of one feature level understand each other, and every build reads the files of earlier ones. Method: compares
// this build with what `npx node test/compatibility/freeze.ts` has written.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { withOpenSecrets } from '#control-plane/access/seal-definition.ts'
import { parseDefinition } from '#shared/definitions/parse.ts'
import { raftway } from '../cli/terminal.ts'
import { call } from '../conformance/api-client.ts'
import { freePort } from '../free-port.ts'
import { temporaryFolder } from '../kit/folders.ts'
import { ready } from '../nodes/node.ts'
import { clusterForTest } from '../nodes/support.ts'
import {
  API_KEY,
  DEFINITIONS,
  fixturePath,
  LEVELS,
  SEAL_KEYS,
  startFixtureGateway,
  unpackFolder,
} from './fixtures.ts'
import { currentFormats, declaredLevels, findViolations, type Formats } from './formats.ts'

test('kinds, plugins and messages are those of the feature level', () => {
  const frozen = LEVELS.map(
    (level) => JSON.parse(readFileSync(fixturePath(level, 'formats.json'), 'utf8')) as Formats,
  )
  const advice =
    'If this level is released, add the next one to shared/base/features.ts. Then run: npx node test/compatibility/freeze.ts'
  const violations = findViolations(frozen, currentFormats(), declaredLevels())
  expect(violations.map((each) => `${each}. ${advice}`)).toEqual([])
})

test('every change is a violation, and so is a new kind that claims an old level', () => {
  const first = { 'kind Api': 'a', 'message Hello': 'b' }
  const second = { 'kind Api': 'c', 'kind Mesh': 'd' }
  const levels = new Map([
    ['kind Api', 1],
    ['kind Mesh', 1],
  ])
  expect(findViolations([first], second, levels)).toEqual([
    'kind Api was changed',
    'message Hello was removed',
    'kind Mesh was added',
  ])
  expect(findViolations([first, second], second, levels)).toEqual([
    'kind Mesh has level 2, but its `since` has 1',
  ])
  expect(findViolations([first, second], second, levels.set('kind Mesh', 2))).toEqual([])
})

describe.for(LEVELS)('the files of feature level %i', (level) => {
  test.for(['data directory', 'backup'])(
    'a node continues from the %s',
    async (source, context) => {
      const cluster = clusterForTest(context)
      const node = await cluster.prepare('n1')
      if (source === 'backup') {
        const file = fixturePath(level, 'cluster.backup')
        const argv = ['backup', 'restore', file, '--name', 'n1', '--data-dir', node.dataDir]
        const { exit, said } = await raftway(argv)
        if (exit !== 0) throw new Error(said)
      } else unpackFolder(fixturePath(level, 'node.json.gz'), node.dataDir)
      await ready(await node.start({ sealKeys: SEAL_KEYS }))
      for (const input of DEFINITIONS) {
        const parsed = parseDefinition(input)
        if (!parsed.ok) throw new Error(JSON.stringify(parsed.issues))
        const stored = node.state.get(parsed.value.kind, parsed.value.name)
        expect(stored && withOpenSecrets(stored, SEAL_KEYS)).toMatchObject(parsed.value)
      }
      expect((await call(node.url, 'GET /v1/history')).body.items).toHaveLength(1)
      expect(await call(node.url, 'DELETE /v1/consumers/ada')).toMatchObject({ status: 200 })
    },
  )

  test('a gateway serves its stored config without a node', async () => {
    const dataDir = join(temporaryFolder(), 'gateway')
    unpackFolder(fixturePath(level, 'gateway.json.gz'), dataDir)
    const gateway = await startFixtureGateway(dataDir, `http://127.0.0.1:${await freePort()}`)
    onTestFinished(() => gateway.stop())
    const url = `http://127.0.0.1:${gateway.httpPort}/hello`
    const get = async (key: string) => (await fetch(url, { headers: { 'x-api-key': key } })).status
    await expect.poll(() => get(API_KEY)).toBe(200)
    expect(await get('another-key')).toBe(401)
  })
})

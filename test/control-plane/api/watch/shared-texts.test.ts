import { expect, test } from 'vitest'
import { DEFAULT_BOUNDS } from '#control-plane/api/bounds.ts'
import { SharedTexts } from '#control-plane/api/watch/shared-texts.ts'
import { apiSpec } from '#test/conformance/api-client.ts'
import { ManualClock } from '../../manual-clock.ts'
import { startCluster } from '#test/nodes/cluster.ts'
import { put } from '#test/kit/put.ts'

test('watchers of an older snapshot keep sharing its text, which is freed after the last of them', async (context) => {
  const running = await startCluster(1)
  context.onTestFinished(() => running.close())
  const clock = new ManualClock()
  const texts = new SharedTexts(running.node(0).plane, clock, DEFAULT_BOUNDS)
  await put(running.url(0), 'apis/first', apiSpec('first'))
  const older = texts.acquireSnapshot('sealed', 1)
  await put(running.url(0), 'apis/second', apiSpec('second'))
  const newer = texts.acquireSnapshot('sealed', 2)
  expect([older.text.revision, newer.text.revision]).toEqual([1, 2])
  const piece = older.text.piece(0, 'plain')
  clock.pass(60_000)
  expect(older.text.piece(0, 'plain')).toBe(piece)
  older.release()
  clock.pass(60_000)
  expect(older.text.keptBytes).toBe(0)
  expect(texts.acquireSnapshot('sealed', 2).text).toBe(newer.text)
})

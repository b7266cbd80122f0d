import { expect, test } from 'vitest'
import { BOOKMARK_MS } from '#control-plane/api/bounds.ts'
import {
  HEARTBEAT_MS_DEFAULT,
  TICK_MS_DEFAULT,
  ELECTION_MS_DEFAULT,
} from '#control-plane/options.ts'
import { API_BODY_BYTES_MAX, DEFINITION_BYTES_MAX, NAME_CHARS_MAX } from '#shared/base/bounds.ts'
import { SERIES_NAME_BYTES_MAX } from '#gateway/base/metrics/series.ts'
import { WATCH_SILENCE_MS_MAX } from '#gateway/config/sources/watch-stream.ts'
import { FRAME_BYTES_MAX, ENTRY_BYTES_MAX } from '#control-plane/base/framing.ts'
import { UNCOMMITTED_BYTES_MAX } from '#control-plane/node/core-options.ts'

test('a follower misses five heartbeats before it starts an election', () => {
  expect(ELECTION_MS_DEFAULT).toBeGreaterThanOrEqual(5 * HEARTBEAT_MS_DEFAULT)
  expect(HEARTBEAT_MS_DEFAULT).toBeGreaterThanOrEqual(TICK_MS_DEFAULT)
})

test('the largest definition fits into a request body, a log entry and a frame', () => {
  expect(API_BODY_BYTES_MAX).toBeGreaterThan(DEFINITION_BYTES_MAX)
  expect(ENTRY_BYTES_MAX).toBeGreaterThan(API_BODY_BYTES_MAX)
  expect(FRAME_BYTES_MAX).toBeGreaterThan(ENTRY_BYTES_MAX)
  expect(UNCOMMITTED_BYTES_MAX).toBeGreaterThan(ENTRY_BYTES_MAX)
})

test('the name of a series can hold any upstream key, and keeps the numbers after it aligned', () => {
  expect(SERIES_NAME_BYTES_MAX).toBeGreaterThan(NAME_CHARS_MAX + 'Upstream/'.length)
  expect(SERIES_NAME_BYTES_MAX % 8).toBe(0)
})

test('one late bookmark does not end a watch', () => {
  expect(WATCH_SILENCE_MS_MAX).toBeGreaterThan(2 * BOOKMARK_MS)
})

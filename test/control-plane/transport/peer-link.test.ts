// @module-tag isolated
// @module-tag slow
import { afterEach, expect, test, vi } from 'vitest'
import { PeerLink } from '#control-plane/transport/peer-link.ts'
import { RaftwayError } from '#shared/base/errors.ts'
import type { Logger } from '#shared/base/logger.ts'
import { Random } from '#shared/base/random.ts'

afterEach(() => void vi.useRealTimers())

test('a restarting member causes no warning, and a missing member causes one', async () => {
  vi.useFakeTimers()
  const told: string[] = []
  const tell =
    (level: string) =>
    (_: object, message: string): void =>
      void told.push(`${level}: ${message}`)
  const logger: Logger = {
    debug() {},
    info: tell('info'),
    warn: tell('warn'),
    error: tell('error'),
  }
  const address = { id: 2, name: 'n2', api: 'http://127.0.0.1:1', peer: '127.0.0.1:2' }
  const gone = new RaftwayError('PEER_UNREACHABLE', 'nobody takes the connection')
  const link = new PeerLink(address, {
    dial: () => Promise.reject(gone),
    onHeard() {},
    onUnreachable() {},
    random: new Random(1),
    logger,
  })
  await vi.advanceTimersByTimeAsync(29_000)
  expect(told).toEqual(['info: no connection to a member'])
  await vi.advanceTimersByTimeAsync(60_000)
  expect(told).toEqual(['info: no connection to a member', 'warn: a member is unreachable'])
  link.close(gone)
})

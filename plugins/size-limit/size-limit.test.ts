/** Goal: no body exceeds its client's limit, with or without Content-Length. */
import { afterEach, describe, expect, test } from 'vitest'
import {
  consumer,
  formatRequest,
  stopAll,
  testPlugin,
  withKey,
  type TestGateway,
} from 'raftway/testing'
import sizeLimit from './plugin.ts'

afterEach(stopAll)

async function bounded(requireLength = false): Promise<TestGateway> {
  return testPlugin(
    sizeLimit,
    { bytes: 10, consumers: { ada: 20, bob: 5 }, requireLength },
    {
      plugins: { 'key-auth': {}, authentication: { require: 'none' } },
      definitions: [consumer('ada', withKey('a')), consumer('bob', withKey('b'))],
    },
  )
}

function post(
  gateway: TestGateway,
  bytes: number,
  field = 'X-None: 1',
): ReturnType<TestGateway['send']> {
  return gateway.send(
    `POST / HTTP/1.1\r\n${field}\r\nContent-Length: ${bytes}\r\n`,
    'x'.repeat(bytes),
  )
}

function chunked(
  gateway: TestGateway,
  ...sizes: readonly number[]
): ReturnType<TestGateway['send']> {
  const chunks = sizes.map((size) => `${size.toString(16)}\r\n${'x'.repeat(size)}\r\n`)
  return gateway.send(
    'POST / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n',
    `${chunks.join('')}0\r\n\r\n`,
  )
}

describe('a body with a declared length', () => {
  test.each([
    [10, 'X-None: 1', 200],
    [11, 'X-None: 1', 413],
    [20, 'X-Api-Key: a', 200],
    [21, 'X-Api-Key: a', 413],
    [5, 'X-Api-Key: b', 200],
    [6, 'X-Api-Key: b', 413],
  ])('of %i bytes with %s is %i', async (bytes, field, status) => {
    const gateway = await bounded()
    const answer = await post(gateway, bytes, field)
    expect([answer.status, answer.code]).toEqual([status, status === 413 ? 'BODY_TOO_LARGE' : null])
    // Not a byte of a refused body reaches the target.
    expect(gateway.target.requests).toHaveLength(status === 200 ? 1 : 0)
  })
})

describe('a body of unknown length', () => {
  test('passes up to the limit', async () => {
    const gateway = await bounded()
    expect((await chunked(gateway, 4, 6)).status).toBe(200)
    expect(formatRequest(gateway.target.requests[0])).toContain('\nTransfer-Encoding: chunked\n')
  })

  test('is cut off at the limit, and the target never sees it complete', async () => {
    const gateway = await bounded()
    const { status, code } = await chunked(gateway, 4, 7)
    expect([status, code]).toEqual([413, 'BODY_TOO_LARGE'])
    expect(gateway.target.requests.map(({ raw }) => raw).join('')).not.toContain('\r\n0\r\n\r\n')
  })

  test('gets 411 if a length is required', async () => {
    const gateway = await bounded(true)
    const { status, code } = await chunked(gateway, 4)
    expect([status, code]).toEqual([411, 'LENGTH_REQUIRED'])
    expect((await gateway.get()).status).toBe(200)
  })
})

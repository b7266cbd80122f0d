// @module-tag isolated
/**
 * Goal: limits survive a Redis that loses data, hangs, dies and comes back, and a gateway that dies with open requests.
 * Method: a real redis-server that the test stops, kills and empties.
 */
import { writeFile } from 'node:fs/promises'
import { createConnection, createServer, type AddressInfo } from 'node:net'
import { join } from 'node:path'
import { setImmediate } from 'node:timers/promises'
import { getCACertificates, setDefaultCACertificates } from 'node:tls'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { freePort } from '#test/free-port.ts'
import { needs } from '#test/skips/needs.ts'
import { admitted, charge, CONCURRENT } from './redis-charges.ts'
import { limitsOf, RedisServer, settingsOf, type TestLimits } from './redis-server.ts'
import { TestAuthority } from '#test/gateway/support/test-authority.ts'
import { until } from '#test/kit/until.ts'
import { temporaryFolder } from '#test/kit/folders.ts'

const closing: (() => unknown)[] = []

afterEach(async () => {
  for (const close of closing.splice(0).toReversed()) await close()
})

async function connect(...args: Parameters<typeof limitsOf>): Promise<TestLimits> {
  const opened = await limitsOf(...args)
  closing.push(() => opened.limits.close())
  return opened
}

/** The result of a promise, or `waits` if it is still pending in the next turn of the event loop. */
function inThisTurn<T>(promise: Promise<T>): Promise<T | 'waits'> {
  return Promise.race([promise, setImmediate('waits' as const)])
}

describe('limits in Redis', needs('redis-server'), () => {
  let server: RedisServer

  beforeEach(async () => {
    server = await RedisServer.open()
  })

  afterEach(async () => {
    await server.close()
  })

  test('several gateways together admit exactly as many requests as one', async () => {
    const gateways = await Promise.all([1, 2, 3].map(() => connect(server.settings)))
    for (const algorithm of ['sliding-window', 'fixed-window', 'token-bucket'] as const) {
      const asked = charge(100, { algorithm }, algorithm)
      const passed = await Promise.all(gateways.map(({ limits }) => admitted(limits, asked, 100)))
      expect(passed.reduce((sum, each) => sum + each)).toBe(100)
    }
  })

  test('a refused request counts nothing, whichever limit refuses it', async () => {
    const { limits } = await connect(server.settings)
    const both = [charge(5, {}, 'many'), charge(2, {}, 'few')]
    const refusing: (number | undefined)[] = []
    for (let i = 0; i < 6; i++) refusing.push((await limits.decide(both))?.refusing)
    expect(refusing).toEqual([-1, -1, 1, 1, 1, 1])
    expect(await admitted(limits, charge(5, {}, 'many'), 6)).toBe(3)
  })

  test('keys expire when they no longer matter', async () => {
    const { limits } = await connect(server.settings)
    const windowMs = 100
    for (const algorithm of ['sliding-window', 'fixed-window', 'token-bucket'] as const) {
      expect((await limits.decide([charge(2, { algorithm, windowMs }, algorithm)]))?.refusing).toBe(
        -1,
      )
    }
    await until('nothing is left', async () => (await server.client.dbsize()) === 0)
  })

  test('a concurrent request counts until it ends', async () => {
    const [one, other] = [await connect(server.settings), await connect(server.settings)]
    const asked = charge(2, CONCURRENT)
    const first = await one.limits.decide([asked])
    await other.limits.decide([asked])
    expect((await other.limits.decide([asked]))?.refusing).toBe(0)
    first?.release?.()
    await until('there is room again', async () => (await admitted(other.limits, asked, 1)) === 1)
    expect(await admitted(one.limits, asked, 3)).toBe(0)
  })

  test('concurrent requests of a dead gateway soon stop counting, those of others do not', async () => {
    const leaseMs = 600
    const [dead, alive] = [
      await connect(server.settings, { leaseMs }),
      await connect(server.settings, { leaseMs }),
    ]
    const asked = charge(2, CONCURRENT)
    await dead.limits.decide([asked])
    await alive.limits.decide([asked])
    dead.limits.close()
    await until('its place is free', async () => (await admitted(alive.limits, asked, 1)) === 1)
    await new Promise((resolve) => setTimeout(resolve, 2 * leaseMs))
    expect(await admitted(alive.limits, asked, 1)).toBe(0)
  })

  test('an emptied Redis starts again, and learns of the concurrent requests', async () => {
    const { limits } = await connect(server.settings, { leaseMs: 300 })
    await limits.decide([charge(1, CONCURRENT, 'c')])
    expect(await admitted(limits, charge(3), 5)).toBe(3)
    await server.client.flushall()
    expect(await admitted(limits, charge(3), 5)).toBe(3)
    await until('what is under way is known', async () => (await server.client.zcard('c')) === 1)
    expect(await admitted(limits, charge(1, CONCURRENT, 'c'), 1)).toBe(0)
  })

  test('a Redis that lost the script gets it again, unnoticed by requests', async () => {
    const { limits, troubles } = await connect(server.settings)
    expect(await admitted(limits, charge(9), 5)).toBe(5)
    await server.client.script('FLUSH')
    expect(await admitted(limits, charge(9), 5)).toBe(4)
    expect(troubles).toEqual([])
  })

  test('a dead Redis delays no request, and is used again when it is back', async () => {
    const { limits, troubles } = await connect({ ...server.settings, answerMs: 600_000 })
    await limits.decide([charge(3)])
    await server.kill()
    // A call that waited for its timeout would outlast the test.
    for (let i = 0; i < 100; i++) expect(await limits.decide([charge(3)])).toBeNull()
    expect(troubles).toHaveLength(1)
    await server.start()
    await until('it is used again', async () => (await limits.decide([charge(3)])) !== null)
    await until('that is said', () => troubles.length === 2)
    expect(troubles[1]).toBeNull()
  })

  test('a hanging Redis delays only the calls of one timeout, and none after that', async () => {
    const { limits, troubles } = await connect({ ...server.settings, answerMs: 100 })
    server.signal('SIGSTOP')
    const beganMs = performance.now()
    const calls = Array.from({ length: 50 }, () => limits.decide([charge(3)]))
    await Promise.race(calls)
    expect(performance.now() - beganMs).toBeGreaterThanOrEqual(99)
    expect(await inThisTurn(Promise.all(calls))).toEqual(calls.map(() => null))
    for (let i = 0; i < 50; i++) expect(await inThisTurn(limits.decide([charge(3)]))).toBeNull()
    expect(troubles).toEqual([`127.0.0.1:${server.port}: no response within 100 ms`])
    server.signal('SIGCONT')
    await until('it is used again', async () => (await limits.decide([charge(1e6)])) !== null)
  })

  test('a call whose response is lost counts once', async () => {
    let cuts = 1
    const relay = createServer((socket) => {
      const upstream = createConnection(server.port, '127.0.0.1')
      let isCut = false
      socket.on('error', () => {}).on('close', () => upstream.destroy())
      socket.on('data', (data) => {
        isCut ||= data.includes('evalsha') && cuts-- > 0
        upstream.write(data)
      })
      upstream.on('data', (data) => (isCut ? socket.destroy() : socket.write(data)))
    }).listen(0, '127.0.0.1')
    await new Promise((resolve) => relay.once('listening', resolve))
    closing.push(() => relay.close())
    const { port } = relay.address() as AddressInfo
    const { limits, troubles } = await connect(settingsOf(`redis://127.0.0.1:${port}`))
    expect(await limits.decide([charge(5)])).toBeNull()
    await until('recovery', () => troubles.length === 2)
    expect(await admitted(limits, charge(5), 9)).toBe(4)
  })

  test('over TLS, only a Redis with a trusted CA is used', async () => {
    const authority = await TestAuthority.make('redis authority')
    const { certificate, key } = await authority.issue(['localhost'])
    const directory = temporaryFolder()
    const [cert, secret] = [join(directory, 'cert.pem'), join(directory, 'key.pem')]
    await Promise.all([writeFile(cert, certificate), writeFile(secret, key)])
    const port = await freePort()
    const files = ['--tls-cert-file', cert, '--tls-key-file', secret, '--tls-auth-clients', 'no']
    const secured = await RedisServer.open('--tls-port', `${port}`, ...files)
    closing.push(() => secured.close())
    const settings = settingsOf(`rediss://localhost:${port}`)
    const stranger = await connect(settings)
    expect(await stranger.limits.decide([charge(2)])).toBeNull()
    expect(stranger.troubles[0]).toMatch(/certificate/)
    const usual = getCACertificates('default')
    closing.push(() => setDefaultCACertificates(usual))
    // The effect of NODE_EXTRA_CA_CERTS on a process.
    setDefaultCACertificates([...usual, authority.pem])
    expect(await admitted((await connect(settings)).limits, charge(2), 3)).toBe(2)
  })

  test('the password is sent, and never logged', async () => {
    const secured = await RedisServer.open('--requirepass', 'sesame-1')
    closing.push(() => secured.close())
    const { limits, troubles } = await connect(
      settingsOf(`redis://:sesame-1@127.0.0.1:${secured.port}/3`),
    )
    expect(await admitted(limits, charge(2), 3)).toBe(2)
    expect(troubles).toEqual([])
    const wrong = await connect(settingsOf(`redis://:sesame-2@127.0.0.1:${secured.port}`))
    expect(await wrong.limits.decide([charge(2)])).toBeNull()
    expect(wrong.troubles[0]).toMatch(/password/i)
    expect(JSON.stringify(wrong.troubles)).not.toContain('sesame')
  })
})

test('a Redis that closes every connection is called less and less often', async () => {
  let calls = 0
  const server = createServer((socket) => {
    calls += 1
    socket.destroy()
  }).listen(0, '127.0.0.1')
  await new Promise((resolve) => server.once('listening', resolve))
  closing.push(() => server.close())
  const { port } = server.address() as AddressInfo
  const settings = settingsOf(`redis://127.0.0.1:${port}`, 100)
  const beganMs = performance.now()
  const { limits } = await connect(settings)
  await until('five attempts to connect', async () => {
    expect(await inThisTurn(limits.decide([charge(1)]))).toBeNull()
    return calls >= 5
  })
  // The pauses are at least half of 100, 200, 400 and 800 ms.
  expect(performance.now() - beganMs).toBeGreaterThan(740)
})

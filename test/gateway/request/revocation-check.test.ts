/**
 * Goal: revoking a credential also ends its open streams and tunnels. Method: open a stream and a tunnel, revoke the credential
 * in each possible way, and check that another caller is not affected.
 */
import { argon2Sync } from 'node:crypto'
import type { Socket } from 'node:net'
import { afterEach, expect, test } from 'vitest'
import { SLOT } from '#gateway/base/metrics/slots.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import type { PluginSet } from '#shared/plugins/schema.ts'
import { consumer, T0, withKey } from '../support/plugin-bench.ts'
import { api, targets } from '../support/definitions.ts'
import { responseOf, connectHttp2 } from '../support/http2-client.ts'
import { startImpatientWorker, type OneWorker } from '../support/one-worker.ts'
import { openRaw, readToEnd, readUntil } from '../support/raw-client.ts'
import { startRawTarget, type TestTarget } from '../support/target.ts'
import { newSigner, token } from '../support/tokens.ts'
import { until } from '../../kit/until.ts'

const closing: (() => void | Promise<void>)[] = []

afterEach(async () => {
  for (const close of closing.splice(0).toReversed()) await close()
})

/** Upgrades clients that request it, streams to the others, and repeatedly sends `tick` to all of them. */
async function tickingTarget(): Promise<TestTarget> {
  const target = await startRawTarget((socket, data) => {
    const isTunnel = data.includes('Upgrade: echo')
    const head = isTunnel
      ? '101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: echo'
      : '200 OK\r\nTransfer-Encoding: chunked'
    socket.write(`HTTP/1.1 ${head}\r\n\r\n`)
    const tick = (): void => void socket.write(isTunnel ? 'tick' : '4\r\ntick\r\n')
    const timer = setInterval(tick, 20)
    socket.once('close', () => clearInterval(timer))
  })
  closing.push(() => target.close())
  return target
}

type Stage = {
  readonly gateway: OneWorker
  readonly clock: { nowMs: number }
  readonly url: string
}

async function stage(
  plugins: PluginSet,
  ...definitions: readonly DefinitionInput[]
): Promise<Stage> {
  const { url } = await tickingTarget()
  const clock = { nowMs: T0 }
  const records = { gateway: 'gw', format: '{path} {code}', query: 'none', sample: 1 } as const
  const gateway = await startImpatientWorker(
    { epochMs: () => clock.nowMs, records },
    api('a', '/', targets(url), { plugins }),
    ...definitions,
  )
  closing.push(() => gateway.stop({ drainMs: 0 }))
  return { gateway, clock, url }
}

/** A stream and a tunnel with some credentials, both open. */
async function open(gateway: OneWorker, name: string, fields: string): Promise<readonly Socket[]> {
  const upgrade = 'Connection: Upgrade\r\nUpgrade: echo\r\n'
  const sockets = [await openRaw(gateway.port), await openRaw(gateway.port)]
  for (const [at, socket] of sockets.entries()) {
    socket.write(`GET /${name} HTTP/1.1\r\nHost: x\r\n${fields}${at === 0 ? '' : upgrade}\r\n`)
    await ticks(socket)
  }
  return sockets
}

function ticks(socket: Socket): Promise<string> {
  return readUntil(socket, (text) => text.includes('tick'))
}

const KEY = 'a-key-that-eve-has-and-nobody-else'
const KEY_FIELD = `X-Api-Key: ${KEY}\r\n`
const EVE = consumer('eve', withKey(KEY))
const HOUR_MS = 3_600_000

const signer = newSigner('ES256', 'k')
const pem = signer.publicKey.export({ type: 'spki', format: 'pem' })
const claims = { sub: 'eve', jti: 'token-1', exp: T0 / 1_000 + 600 }
const TOKEN_FIELD = `Authorization: Bearer ${token(signer, claims)}\r\n`

function jwt(revoked: readonly string[] = []): PluginSet['jwt'] {
  return { keys: [{ pem }], consumer: {}, revoked: [...revoked] }
}

function withPassword(password: string): DefinitionInput {
  const nonce = Buffer.alloc(16)
  const costs = { parallelism: 1, tagLength: 32, memory: 64, passes: 1 }
  const tag = argon2Sync('argon2id', { message: password, nonce, ...costs })
  const [salt, text] = [nonce, tag].map((bytes) => bytes.toString('base64').replaceAll('=', ''))
  const hash = `$argon2id$v=19$m=64,t=1,p=1$${salt}$${text}`
  return consumer('eve', { credentials: { basic: [{ username: 'eve', hash }] } })
}

const SUBJECT = { credentials: { subjects: [{ subject: 'eve' }] } }

type Case = {
  readonly what: string
  readonly plugins: PluginSet
  readonly eve: DefinitionInput
  readonly fields: string
  readonly takeBack: (stage: Stage) => void
}

const CASES: readonly Case[] = [
  {
    what: 'a key that is revoked',
    plugins: { 'key-auth': {} },
    eve: EVE,
    fields: KEY_FIELD,
    takeBack: ({ gateway }) => gateway.adopt(consumer('eve')),
  },
  {
    what: 'a key that expires',
    plugins: { 'key-auth': {} },
    eve: consumer('eve', withKey(KEY, { expiresAt: new Date(T0 + HOUR_MS).toISOString() })),
    fields: KEY_FIELD,
    takeBack: ({ clock }) => void (clock.nowMs += HOUR_MS),
  },
  {
    what: 'a Consumer that is disabled',
    plugins: { 'key-auth': {} },
    eve: EVE,
    fields: KEY_FIELD,
    takeBack: ({ gateway }) => {
      gateway.adopt(consumer('eve', { ...withKey(KEY), enabled: false }))
    },
  },
  {
    what: 'a Consumer that is deleted',
    plugins: { 'key-auth': {} },
    eve: EVE,
    fields: KEY_FIELD,
    takeBack: ({ gateway }) => gateway.remove('Consumer', 'eve'),
  },
  {
    what: 'a Consumer for those who show nothing, disabled',
    plugins: { 'key-auth': {}, authentication: { anonymous: 'eve' } },
    eve: EVE,
    fields: '',
    takeBack: ({ gateway }) => gateway.adopt(consumer('eve', { enabled: false })),
  },
  {
    what: 'a password that is changed',
    plugins: { 'basic-auth': {} },
    eve: withPassword('old'),
    fields: `Authorization: Basic ${Buffer.from('eve:old').toString('base64')}\r\n`,
    takeBack: ({ gateway }) => gateway.adopt(withPassword('new')),
  },
  {
    what: 'a token that is revoked',
    plugins: { jwt: jwt() },
    eve: consumer('eve', SUBJECT),
    fields: TOKEN_FIELD,
    takeBack: ({ gateway, url }) => {
      gateway.adopt(api('a', '/', targets(url), { plugins: { jwt: jwt(['token-1']) } }))
    },
  },
  {
    what: 'a subject of tokens that is taken from its Consumer',
    plugins: { jwt: jwt() },
    eve: consumer('eve', SUBJECT),
    fields: TOKEN_FIELD,
    takeBack: ({ gateway }) => gateway.adopt(consumer('eve')),
  },
  {
    what: 'the second of two credentials that are needed',
    plugins: { 'key-auth': {}, jwt: jwt(), authentication: { require: 'all' } },
    eve: consumer('eve', { credentials: { ...withKey(KEY).credentials, ...SUBJECT.credentials } }),
    fields: KEY_FIELD + TOKEN_FIELD,
    takeBack: ({ gateway }) => gateway.adopt(EVE),
  },
]

test.each(CASES)('$what ends the streams of the credential, and no others', async (each) => {
  const { plugins, eve, fields, takeBack } = each
  const staged = await stage(plugins, eve, consumer('bob', withKey('the-key-of-bob')))
  const { gateway, url } = staged
  gateway.adopt(api('b', '/bob', targets(url), { plugins: { 'key-auth': {} } }))
  const eves = await open(gateway, 'eve', fields)
  const bobs = await open(gateway, 'bob', 'X-Api-Key: the-key-of-bob\r\n')
  // A change that revokes nothing.
  gateway.adopt(consumer('carol'))
  for (const socket of [...eves, ...bobs]) await ticks(socket)
  const ended = eves.map(readToEnd)
  takeBack(staged)
  const areEnded = (): boolean => eves.every((socket) => socket.readableEnded || socket.destroyed)
  // The ticks share the gateway's event loop, so they slow down with it.
  for (let tick = 0; tick < 100 && !areEnded(); tick++) await Promise.all(bobs.map(ticks))
  expect(areEnded()).toBe(true)
  for (const text of await Promise.all(ended)) expect(text).not.toContain('\r\n0\r\n')
  for (const socket of bobs) await ticks(socket)
  await until('both records', () => gateway.records.length === 2)
  expect(gateway.records).toEqual(Array(2).fill('/eve ACCESS_REVOKED'))
  for (const socket of bobs) socket.destroy()
})

test('an upload without a response yet gets an error, and an HTTP/2 stream is reset', async () => {
  const { gateway } = await stage({ 'key-auth': {} }, EVE)
  const silent = await startRawTarget(() => {})
  closing.push(() => silent.close())
  gateway.adopt(api('b', '/silent', targets(silent.url), { plugins: { 'key-auth': {} } }))
  const session = await connectHttp2(gateway.url)
  closing.push(() => session.destroy())
  const stream = session.request({ ':path': '/eve', 'x-api-key': KEY })
  const answer = responseOf(stream)
  await new Promise((resolve) => stream.once('data', resolve))
  const socket = await openRaw(gateway.port)
  const upload = `POST /silent HTTP/1.1\r\nHost: x\r\n${KEY_FIELD}Transfer-Encoding: chunked\r\n\r\n`
  socket.write(`${upload}5\r\nhello\r\n`)
  await until('the upload', () => gateway.slots[SLOT.active] === 2)
  gateway.adopt(consumer('eve'))
  const refusal = await readUntil(socket, (text) => text.includes('"ACCESS_REVOKED"'))
  expect(refusal).toMatch(/^HTTP\/1.1 403 /)
  expect((await answer).code).not.toBe(0)
})

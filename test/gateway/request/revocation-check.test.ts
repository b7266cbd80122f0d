// @module-tag slow
/**
 * Goal: revoking a credential also ends its open streams and tunnels. Method: open a stream and a tunnel, revoke the credential
 * in each possible way, and check that another caller is not affected.
 */
/* oxlint-disable vitest/expect-expect -- A helper asserts. */
import '../../kit/test-plugins.ts'
import { expect, onTestFinished, test } from 'vitest'
import { SLOT } from '#gateway/base/metrics/slots.ts'
import { consumer, T0, withKey } from '../support/plugin-bench.ts'
import { api, targets } from '../support/definitions.ts'
import { responseOf, connectHttp2 } from '../support/http2-client.ts'
import { openRaw, readUntil } from '../support/raw-client.ts'
import { startRawTarget } from '../support/target.ts'
import { until } from '../../kit/until.ts'
import { stage, KEY, KEY_FIELD, EVE, type Case, expectStreamsToEnd } from './revocation-stage.ts'

const HOUR_MS = 3_600_000

const CASES: readonly Case[] = [
  {
    what: 'a key that is revoked',
    plugins: { 'test-key': {} },
    eve: EVE,
    fields: KEY_FIELD,
    takeBack: ({ gateway }) => gateway.adopt(consumer('eve')),
  },
  {
    what: 'a key that expires',
    plugins: { 'test-key': {} },
    eve: consumer('eve', withKey(KEY, { expiresAt: new Date(T0 + HOUR_MS).toISOString() })),
    fields: KEY_FIELD,
    takeBack: ({ clock }) => void (clock.nowMs += HOUR_MS),
  },
  {
    what: 'a Consumer that is disabled',
    plugins: { 'test-key': {} },
    eve: EVE,
    fields: KEY_FIELD,
    takeBack: ({ gateway }) => {
      gateway.adopt(consumer('eve', { ...withKey(KEY), enabled: false }))
    },
  },
  {
    what: 'a Consumer that is deleted',
    plugins: { 'test-key': {} },
    eve: EVE,
    fields: KEY_FIELD,
    takeBack: ({ gateway }) => gateway.remove('Consumer', 'eve'),
  },
  {
    what: 'a Consumer for those who show nothing, disabled',
    plugins: { 'test-key': {}, 'test-login': { anonymous: 'eve' } },
    eve: EVE,
    fields: '',
    takeBack: ({ gateway }) => gateway.adopt(consumer('eve', { enabled: false })),
  },
]

test.each(CASES)('$what ends the streams of the credential, and no others', expectStreamsToEnd)

test('an upload without a response yet gets an error, and an HTTP/2 stream is reset', async () => {
  const { gateway } = await stage({ 'test-key': {} }, EVE)
  const silent = await startRawTarget(() => {})
  onTestFinished(() => silent.close())
  gateway.adopt(api('b', '/silent', targets(silent.url), { plugins: { 'test-key': {} } }))
  const session = await connectHttp2(gateway.url)
  onTestFinished(() => session.destroy())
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

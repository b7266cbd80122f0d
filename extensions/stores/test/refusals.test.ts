// Goal: bad input is refused with its place and a remedy, before any store is contacted.
import { expect, test } from 'vitest'
import { raftway } from '#test/cli/terminal.ts'
import { temporaryFolder } from '#test/kit/folders.ts'
import { newKey, replying, tempFile, tryPublish } from './support.ts'

const NOWHERE = 'etcd://127.0.0.1:1/raftway'
const keyed = (name: string, hash: unknown) => ({
  kind: 'Consumer',
  name,
  spec: { credentials: { keys: [{ name: 'first', hash }] } },
})
const secret = (spec: object) => ({ kind: 'Secret', name: 'token', spec })
const api = (name: string, spec: object) => ({
  kind: 'Api',
  name,
  spec: { routes: [{ path: '/' }], upstream: 'http://127.0.0.1:9000', ...spec },
})
const sending = { plugins: { headers: { request: { set: { 'X-Token': '{{secret.token}}' } } } } }
const adopt = { url: 'https://old.example.com/ping', until: '2099-01-01T00:00:00Z' }
const sink = { http: { url: 'https://logs.example.com/', authorization: { secret: 'logs' } } }

test.each([
  ['a missing Upstream', [api('a', { upstream: 'pets' })], /spec.upstream: .*"pets"/],
  ['a route conflict', [api('a', {}), api('b', {})], /spec.routes.0.*: /],
  ['a shared key', [keyed('a', 'a'.repeat(64)), keyed('b', 'a'.repeat(64))], /"a" has this key/],
  ['a redacted hash', [keyed('a', { redacted: 'a'.repeat(32) })], /hash: is redacted/],
  ['a redacted secret', [secret({ value: { redacted: 'a'.repeat(32) } })], /value: is redacted/],
  ['a Sink without its Secret', [{ kind: 'Sink', name: 'a', spec: sink }], /Secret "logs"/],
  [
    'a Secret for another host',
    [secret({ value: 'x', hosts: ['example.com'] }), api('a', sending)],
    /hosts/,
  ],
  ['an outside secret', [secret({ from: { env: 'TOKEN' } })], /spec.from: needs nodes/],
  [
    'ACME',
    [
      {
        kind: 'Certificate',
        name: 'a',
        spec: { hosts: ['a.example.com'], acme: { agreeTerms: true } },
      },
    ],
    /spec.acme: needs nodes/,
  ],
  [
    'a Token',
    [{ kind: 'Token', name: 'a', spec: { role: 'admin', hash: 'a'.repeat(64) } }],
    /Token needs nodes/,
  ],
  ['adopted keys', [api('a', { plugins: { 'key-auth': { adopt } } })], /needs nodes/],
])('publish refuses %s, with its line', async (_what, set, message) => {
  const ran = await tryPublish(NOWHERE, set, '--seal-key', tempFile(newKey()))
  expect(ran.said).toMatch(message)
  expect(ran.said).toMatch(/<stdin>:\d+:\d+/)
  expect(ran.exit).toBe(8)
})

test('publish refuses a secret without a seal key', async () => {
  const ran = await tryPublish(NOWHERE, [secret({ value: 'hunter2' })])
  expect(ran).toMatchObject({ exit: 8, said: expect.stringContaining('add --seal-key FILE') })
  expect(ran.said).not.toContain('hunter2')
})

test.each([
  ['etcd://bob:hunter2@host:2379', /needs a prefix/],
  ['redis://bob:hunter2@host:6379/{a}', /needs a prefix/],
  ['etcd://bob:hunter2@host:port/a', /must be etcd:\/\/\[USER/],
  ['etcd://bob:hunter2%@host/a', /%25/],
  ['etcd://bob:hunter2@host/a?ca=ca.pem', /need etcds:/],
  ['etcds://bob:hunter2@host/a?ca=missing.pem', /missing\.pem/],
  ['consul://bob:hunter2@host/a', /must be .*etcd:\/\//],
  // `docker run --env-file` keeps quotes.
  ['"redis://bob:hunter2@host/a"', /must be .*URL|must be etcd/],
  [' etcd://bob:hunter2@host/a', /must be .*URL|must be etcd/],
  ['redis:/bob:hunter2@host/a', /must be .*URL|must be redis/],
  ['bob:hunter2@host:2379/a', /must be .*URL|must be etcd/],
  ['host:26379/a?sentinel-password=hunter2', /must be .*URL|must be etcd/],
])('%s is a usage error of both commands, without the password', async (url, message) => {
  const start = ['gateway', 'start', '--http', '127.0.0.1:0', '--status', '127.0.0.1:0']
  const more = ['--workers', '1', '--log-level', 'error', '--data-dir', temporaryFolder()]
  for (const ran of [
    await tryPublish(url, [replying('a')]),
    await raftway([...start, ...more], { env: { RAFTWAY_DEFINITIONS: url } }),
  ]) {
    expect(ran).toMatchObject({ exit: 2, said: expect.stringMatching(message) })
    expect(ran.said).not.toContain('hunter2')
  }
})

// Goal: hashes of keys and passwords are hidden from every caller who may not write Consumers, in every call. The shown
// replacement can be written back. Gateways receive the real hashes.
// @module-tag slow
import '../../kit/test-plugins.ts'
import { createHash, randomBytes } from 'node:crypto'
import { afterAll, beforeAll, beforeEach, describe, expect, onTestFinished, test } from 'vitest'
import { ConfigHash } from '#shared/definitions/config-hash.ts'
import { openSecret, readSealKeys } from '#shared/definitions/secrets/seal.ts'
import { isSealed } from '#shared/definitions/secrets/secret-values.ts'
import { committedText } from '#shared/definitions/secrets/opened-secret.ts'
import { TestWatch, type Reply } from '../../conformance/api-client.ts'
import { CALLS } from './rights-table.ts'
import { startCluster, type Cluster } from '../../nodes/cluster.ts'
import { addToken, callAs } from '../../nodes/tokens.ts'
import { AUTHENTICATING_API } from '../../shared/routing/group-indexes.ts'

const read = readSealKeys(randomBytes(32).toString('hex'))
const sealKeys = read.ok ? read.keys : []
const MAIN = 'ab'.repeat(32)
const SPARE = 'cd'.repeat(32)
const PASSWORD = `$argon2id$v=19$m=19456,t=2,p=1$${'s'.repeat(22)}$${'h'.repeat(43)}`
const HASHES = [MAIN, SPARE, PASSWORD]

const SPEC = {
  credentials: {
    keys: [
      { name: 'main', hash: MAIN },
      { name: 'spare', hash: SPARE },
    ],
    basic: [{ username: 'alice', hash: PASSWORD }],
    hmac: [
      { keyId: 'alice', secret: 'what alice signs with' },
      { keyId: 'al', secret: 'what she signs with elsewhere' },
    ],
  },
}

let running: Cluster
const tokens = { admin: '', editor: '', viewer: '', forApis: '', gateway: '' }
type Who = keyof typeof tokens

beforeAll(async () => {
  running = await startCluster(2, { auth: 'on', sealKeys })
  tokens.admin = running.adminToken
  const add = (name: string, spec: Parameters<typeof addToken>[2]) => addToken(running, name, spec)
  tokens.editor = await add('the-editor', { role: 'editor' })
  tokens.viewer = await add('the-viewer', { role: 'viewer' })
  tokens.forApis = await add('for-apis', { role: 'editor', kinds: ['Api'] })
  tokens.gateway = await add('the-gateway', { role: 'gateway' })
})
afterAll(() => running.close())

beforeEach(async () => {
  await as('admin', 'DELETE /v1/consumers/alice')
  const { status, text } = await as('editor', 'PUT /v1/consumers/alice', { spec: SPEC })
  if (status !== 201) throw new Error(text)
})

function as(who: Who, line: string, json?: unknown): Promise<Reply> {
  return callAs(tokens[who], running.url(1), line, json === undefined ? {} : { json })
}

/** All responses about Consumers that a caller can read: every GET, and watches. */
async function allThatSees(who: Who): Promise<string> {
  // Streams never end. `/v1/live` names changes only.
  const lines = CALLS.filter((line) => /^GET (?!.*\/(watch|live)$)/.test(line))
  const asked = [...lines, 'GET /v1/history?kind=Consumer&name=alice', 'GET /v1/diff?from=0']
  const replies = await Promise.all(asked.map((line) => as(who, line.replace('{name}', 'alice'))))
  const headers = { authorization: `Bearer ${tokens[who]}` }
  const snapshot = await TestWatch.open(running.url(1), '', headers)
  const replay = await TestWatch.open(running.url(1), '?from=0', headers)
  await snapshot.nextOf('snapshot-end')
  while ((await replay.nextOf('change')).revision < running.node(0).state.revision);
  await as('editor', 'PUT /v1/consumers/alice', { spec: { ...SPEC, description: 'live' } })
  const live = [await snapshot.nextOf('change'), await replay.nextOf('change')]
  expect(JSON.stringify(live)).toContain('live')
  for (const watch of [snapshot, replay]) watch.close()
  return [...replies.map(({ text }) => text), JSON.stringify([snapshot.lines, replay.lines])].join(
    '\n',
  )
}

describe('hashes of credentials are', () => {
  test.each(['viewer', 'forApis'] as const)('hidden from a %s, by every call', async (who) => {
    const seen = await allThatSees(who)
    expect(seen).toContain('"username":"alice"')
    for (const hash of HASHES) expect(seen).not.toContain(hash)
  })

  test('hidden from a gateway watch without a gateway name', async () => {
    const headers = { authorization: `Bearer ${tokens.gateway}` }
    const watch = await TestWatch.open(running.url(1), '', headers)
    await watch.nextOf('snapshot-end')
    for (const hash of HASHES) expect(JSON.stringify(watch.lines)).not.toContain(hash)
    watch.close()
  })

  test.each(['admin', 'editor'] as const)('shown to an %s', async (who) => {
    const seen = await allThatSees(who)
    for (const hash of HASHES) expect(seen).toContain(hash)
  })

  test('sent to gateways, with a matching config hash', async () => {
    await as('admin', 'PUT /v1/apis/shop', {
      spec: { ...AUTHENTICATING_API.spec, upstream: 'http://127.0.0.1:9' },
    })
    onTestFinished(async () => void (await as('admin', 'DELETE /v1/apis/shop')))
    const headers = { authorization: `Bearer ${tokens.gateway}` }
    const watch = await TestWatch.open(running.url(1), '?gateway=gw1', headers)
    const { hash } = await watch.nextOf('snapshot-end')
    const sum = new ConfigHash()
    const got = watch.lines.flatMap(({ type, definition }) =>
      type === 'definition' ? [JSON.stringify(definition)] : [],
    )
    for (const text of got) sum.add(committedText(text))
    expect(sum.toHex()).toBe(hash)
    for (const each of HASHES) expect(got.join()).toContain(each)
    watch.close()
  })
})

/** The HMAC secrets of alice, by position. */
function secretAt(at: number): string | null {
  const alice = running.node(0).state.get('Consumer', 'alice')
  const secret = alice?.kind === 'Consumer' ? alice.spec.credentials?.hmac?.[at]?.secret : null
  const place = { kind: 'Consumer', name: 'alice', path: `spec.credentials.hmac.${at}.secret` }
  const opened = isSealed(secret) ? openSecret(sealKeys, place, secret.sealed) : null
  return opened?.ok === true ? opened.value : null
}

describe('the replacement of a hash', () => {
  const shown = async () => (await as('viewer', 'GET /v1/consumers/alice')).body.spec
  const stored = async () => (await as('admin', 'GET /v1/consumers/alice')).body.spec

  test('shows whether two hashes are equal, and does not help to guess a key', async () => {
    const { keys, basic } = (await shown()).credentials
    const marks = [...keys, ...basic].map(({ hash }) => hash.redacted)
    expect(new Set(marks).size).toBe(3)
    for (const mark of marks) expect(mark).toMatch(/^[0-9a-f]{32}$/)
    expect(await shown()).toEqual(await shown())
    // A plain SHA-256 of the key would let readers test guesses.
    expect(marks).not.toContain(createHash('sha256').update(MAIN).digest('hex').slice(0, 32))
  })

  test('can be written back: alone, in a transaction and with the whole config', async () => {
    const before = await stored()
    const spec = await shown()
    expect((await as('editor', 'PUT /v1/consumers/alice', { spec })).status).toBe(200)
    expect(await stored()).toEqual(before)
    const operation = { op: 'put', kind: 'Consumer', name: 'alice', spec, ifChanged: true }
    const { body } = await as('editor', 'POST /v1/transactions', { operations: [operation] })
    expect(body).toMatchObject({ unchanged: true })
    const config = (await as('viewer', 'GET /v1/config')).body
    const all = await as('admin', 'PUT /v1/config', config)
    expect(all.body).toMatchObject({ unchanged: true })
    expect(await stored()).toEqual(before)
  })

  test('may move to another position in the same list', async () => {
    const spec = await shown()
    const before = await stored()
    for (const list of ['keys', 'hmac']) spec.credentials[list].shift()
    const reply = await as('editor', 'PUT /v1/consumers/alice', { spec })
    expect(reply.status).toBe(200)
    const { keys, hmac } = (await stored()).credentials
    expect(keys).toEqual([{ name: 'spare', hash: SPARE }])
    // The secret is sealed for its new position, so it has another fingerprint.
    expect(hmac).toEqual([{ keyId: 'al', secret: { redacted: expect.any(String) } }])
    expect(hmac[0].secret).not.toEqual(before.credentials.hmac[1].secret)
    expect(secretAt(0)).toBe('what she signs with elsewhere')
  })

  test('is refused for any other value: a newer hash, or the hash of another Consumer', async () => {
    const spec = await shown()
    const other = await as('editor', 'PUT /v1/consumers/bob', { spec })
    expect(other.status).toBe(422)
    const message = 'does not match the stored value: provide the value'
    const places = ['hmac.0.secret', 'hmac.1.secret', 'keys.0.hash', 'keys.1.hash', 'basic.0.hash']
    expect(other.body.issues).toEqual(
      places.map((place) => ({ path: `spec.credentials.${place}`, message })),
    )
    const keys = [{ name: 'main', hash: 'ef'.repeat(32) }]
    await as('editor', 'PUT /v1/consumers/alice', { spec: { credentials: { keys } } })
    const late = await as('editor', 'PUT /v1/consumers/alice', { spec })
    expect(late.status).toBe(422)
  })
})

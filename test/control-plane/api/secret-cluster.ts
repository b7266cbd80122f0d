// A cluster with Secrets, a token for the team `shop`, and one for all teams.
// The rule does not know that an unexpected refusal is printed whole.
/* oxlint-disable vitest/valid-expect */
import { randomBytes } from 'node:crypto'
import { expect } from 'vitest'
import { readSealKeys } from '#shared/definitions/secrets/seal.ts'
import type { Reply } from '../../conformance/api-client.ts'
import { startCluster, type Cluster } from '../../nodes/cluster.ts'
import { addTeam, addToken, callAs } from '../../nodes/tokens.ts'
import { tryPut } from '../../kit/put.ts'

export const EVIL = 'https://evil.test/take'
export const GOOD = 'https://id.example.com/introspect'

/** `limited` is for the team `shop`. Only the Secret `shared` is shared with it. */
export async function startWithSecrets() {
  const read = readSealKeys(randomBytes(32).toString('hex'))
  if (!read.ok) throw new Error(read.message)
  const running = await startCluster(2, { auth: 'on', sealKeys: read.keys })
  const limited = await addTeam(running, 'shop', {
    hosts: ['*.example.com'],
    targets: ['127.0.0.1', 'evil.test', 'id.example.com'],
  })
  const editor = await addToken(running, 'editor', { role: 'editor' })
  const bound = { value: 'x', hosts: ['id.example.com'] }
  const operations = [
    { name: 'payroll-db', spec: { value: 'hunter2' } },
    { name: 'shared', sharedWith: ['shop'], spec: bound },
    { name: 'bound', spec: bound },
  ].map((each) => ({ op: 'put', kind: 'Secret', ...each }))
  await callAs(editor, running.url(1), 'POST /v1/transactions', { json: { operations } })
  return { running, limited, editor }
}

export function api(plugins?: object, ofRoute?: object, host = 'a.example.com'): object {
  const upstream = { targets: [{ url: 'http://127.0.0.1:9001' }] }
  const routes = [{ path: '/', ...(ofRoute === undefined ? {} : { plugins: ofRoute }) }]
  return {
    hosts: [host],
    routes,
    upstream,
    ...(plugins === undefined ? {} : { plugins }),
  }
}

export function expectForbidden(reply: Reply, path: string, ...texts: readonly string[]): void {
  expect(reply.body, reply.text).toMatchObject({ status: 403, code: 'FORBIDDEN' })
  expect(reply.body.issues[0].path).toBe(path)
  for (const text of texts) expect(reply.body.issues[0].message).toContain(text)
}

/** Expects that no way of writing the definition at `place` gets past the reference at `path`. */
export async function expectNoReference(
  { running, limited }: { readonly running: Cluster; readonly limited: string },
  place: string,
  spec: object,
  path: string,
): Promise<void> {
  const refused = await tryPut(running.url(1), place, spec, { token: limited })
  const expectRefused = ({ body }: Reply, at: string) =>
    expect([body.status, body.issues[0]]).toEqual([
      422,
      { path: at, message: expect.stringContaining('references the Secret "') },
    ])
  expectRefused(refused, path)
  const dry = await callAs(limited, running.url(1), `PUT /v1/${place}?dryRun=true`, {
    json: { spec },
  })
  expectRefused(dry, path)
  const [plural = '', name] = place.split('/')
  const kind = plural === 'apis' ? 'Api' : 'Webhook'
  const operations = [
    { op: 'put', kind: 'Api', name: 'innocent', spec: api() },
    { op: 'put', kind, name, spec },
  ]
  const json = { operations }
  const many = await callAs(limited, running.url(1), 'POST /v1/transactions', { json })
  expectRefused(many, `operations.1.${path}`)
  expect(running.node(0).state.get('Api', 'innocent')).toBeUndefined()
}

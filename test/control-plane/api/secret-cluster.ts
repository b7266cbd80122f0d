// A cluster with Secrets, a token for some kinds, and one for all kinds.
// The rule does not know that an unexpected refusal is printed whole.
/* oxlint-disable vitest/valid-expect */
import { randomBytes } from 'node:crypto'
import { expect } from 'vitest'
import { readSealKeys } from '#shared/definitions/secrets/seal.ts'
import type { Reply } from '../../conformance/api-client.ts'
import { startCluster, type Cluster } from '../../nodes/cluster.ts'
import { addToken, callAs } from '../../nodes/tokens.ts'
import { tryPut } from '../../kit/put.ts'

export const EVIL = 'https://evil.test/take'
export const GOOD = 'https://id.example.com/introspect'

/** `limited` may write `kinds`, which must not include Secret. */
export async function startWithSecrets(kinds: string[]) {
  const read = readSealKeys(randomBytes(32).toString('hex'))
  if (!read.ok) throw new Error(read.message)
  const running = await startCluster(2, { auth: 'on', sealKeys: read.keys })
  const limited = await addToken(running, 'limited', { role: 'editor', kinds })
  const editor = await addToken(running, 'editor', { role: 'editor' })
  await tryPut(
    running.url(1),
    'secrets/payroll-db',
    { value: 'hunter2' },
    { token: running.adminToken },
  )
  const usableBy = { kinds: ['Api'], labels: { team: 'shop' } }
  await tryPut(
    running.url(1),
    'secrets/shared',
    {
      value: 'x',
      hosts: ['id.example.com'],
      usableBy,
    },
    { token: running.adminToken },
  )
  await tryPut(
    running.url(1),
    'secrets/bound',
    { value: 'x', hosts: ['id.example.com'] },
    { token: running.adminToken },
  )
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
  expectForbidden(refused, path, 'a token that may write Secrets', '`usableBy`')
  expect(refused.body.detail).toMatch(/^(Api|Webhook) "thief" references the Secret "/)
  const dry = await callAs(limited, running.url(1), `PUT /v1/${place}?dryRun=true`, {
    json: { spec },
  })
  expectForbidden(dry, path)
  const [plural = '', name] = place.split('/')
  const kind = plural === 'apis' ? 'Api' : 'Webhook'
  const operations = [
    { op: 'put', kind: 'Api', name: 'innocent', spec: api() },
    { op: 'put', kind, name, spec },
  ]
  const json = { operations }
  const many = await callAs(limited, running.url(1), 'POST /v1/transactions', { json })
  expectForbidden(many, `operations.1.${path}`)
  expect(running.node(0).state.get('Api', 'innocent')).toBeUndefined()
}

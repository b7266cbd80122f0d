/** Goal: with --keep-errors, clients of Tyk get the statuses and texts that they know. Method: a real gateway. */
import { afterAll, beforeAll, expect, test } from 'vitest'
import { startOneWorker, type OneWorker } from '#test/gateway/support/one-worker.ts'
import { importFiles } from './import-files.ts'

const KEY = 'orgkey00000000000000000000000001'
const ELSEWHERE = 'orgkey00000000000000000000000002'
const OLD = 'orgkey00000000000000000000000003'

const DISALLOWED = 'Access to this API has been disallowed'

let worker: OneWorker

beforeAll(async () => {
  const api = (id: string, more: object): object => ({
    name: id,
    api_id: id,
    org_id: 'org',
    version_data: { not_versioned: true, versions: { Default: { name: 'Default' } } },
    proxy: { listen_path: `/${id}/`, target_url: 'http://127.0.0.1:1', strip_listen_path: true },
    active: true,
    ...more,
  })
  const blocked = { path: '/no', method_actions: { GET: { action: 'no_action' } } }
  const versions = {
    Default: { use_extended_paths: true, extended_paths: { black_list: [blocked] } },
  }
  const rights = (id: string): object => ({ [id]: { api_id: id, versions: ['Default'] } })
  const files = {
    'apps/keyed.json': api('keyed', { version_data: { not_versioned: true, versions } }),
    'apps/open.json': api('open', {
      use_keyless: true,
      version_data: { not_versioned: true, versions },
    }),
    'apps/versions.json': api('versions', {
      use_keyless: true,
      definition: { location: 'header', key: 'v' },
      version_data: {
        not_versioned: false,
        versions: { one: { expires: '' }, old: { expires: '2020-01-01 00:00' } },
      },
    }),
    'keys.json': {
      [KEY]: { org_id: 'org', rate: 1, per: 3_600, access_rights: rights('keyed') },
      [ELSEWHERE]: { org_id: 'org', access_rights: rights('open') },
      [OLD]: { org_id: 'org', expires: 1_500_000_000, access_rights: rights('keyed') },
    },
  }
  worker = await startOneWorker(...importFiles(files, { keepErrors: true }))
})

afterAll(() => worker.stop())

test.each([
  ['/keyed/a', {}, 401, 'Authorization field missing'],
  ['/keyed/a', { authorization: 'nobody-knows-this-long-key' }, 403, DISALLOWED],
  ['/keyed/a', { authorization: ELSEWHERE }, 403, DISALLOWED],
  ['/keyed/a', { authorization: OLD }, 401, 'Key has expired, please renew'],
  ['/keyed/a', { authorization: KEY }, 500, 'There was a problem proxying the request'],
  ['/keyed/a', { authorization: KEY }, 429, 'Rate limit exceeded'],
  ['/keyed/no', {}, 403, 'Requested endpoint is forbidden'],
  ['/open/no', {}, 403, 'Requested endpoint is forbidden'],
  ['/versions/a', { v: 'two' }, 403, 'This API version does not seem to exist'],
  [
    '/versions/a',
    { v: 'old' },
    403,
    'Api Version has expired, please check documentation or contact administrator',
  ],
])('%s with %o gets %i: %s', async (path, headers, status, error) => {
  const response = await fetch(`${worker.url}${path}`, { headers: { ...headers } })
  expect(response.status).toBe(status)
  expect((await response.text()).trim()).toBe(`{\n    "error": ${JSON.stringify(error)}\n}`)
})

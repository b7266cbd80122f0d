// @module-tag processes
/**
 * Goal: what Tyk refuses, the imported APIs refuse too. Method: random definitions, policies and requests. A small model of Tyk
 * predicts what it refuses, and a real gateway gets the same request. The model reads paths as Tyk's source does. Imports with losses
 * are served as with `--partial`. IMPORT_RUNS=3000 tries more definitions.
 */
import * as fc from 'fast-check'
import { exportJWK, generateKeyPair, SignJWT } from 'jose'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { startOneWorker, type OneWorker } from '#test/gateway/support/one-worker.ts'
import { startTarget, type TestTarget } from '#test/gateway/support/target.ts'
import { importFiles } from './import-files.ts'

const RUNS = Number(process.env['IMPORT_RUNS'] ?? 150)

let worker: OneWorker
let target: TestTarget

beforeAll(async () => {
  target = await startTarget((_, response) => response.end('ok'))
  worker = await startOneWorker()
})

afterAll(async () => {
  await worker.stop()
  await target.close()
})

const SEGMENTS = ['a', 'b', 'ab', '7'] as const
const KEY = 'orgkey00000000000000000000000001'
const METHODS = ['GET', 'POST'] as const

type Entry = { readonly path: string; readonly method: (typeof METHODS)[number] }
type Right = { readonly url: string; readonly methods: readonly string[] }

/** An API, and what it needs of the files around it. */
type Given = {
  readonly listen: string
  readonly strips: boolean
  readonly isKeyless: boolean
  readonly ignored: readonly Entry[]
  readonly black: readonly Entry[]
  readonly white: readonly Entry[]
  readonly headers: readonly Entry[]
  readonly limits: readonly Entry[]
  readonly internal: readonly Entry[]
  /** Endpoints whose responses are filtered in a way that does not carry over. */
  readonly filtered: readonly Entry[]
  /** Endpoints that check the body of a POST. No request has a valid one. */
  readonly checked: readonly Entry[]
  /** Of each policy of the key. Null: the policy names no paths. */
  readonly rights: readonly (readonly Right[] | null)[]
  readonly needsCertificate: boolean
  readonly isSuffix: boolean
  readonly isPrefix: boolean
}

type Asked = { readonly path: string; readonly method: string; readonly hasKey: boolean }

const anyPath = fc
  .tuple(
    fc.constantFrom('/', '/', '/', '^/', ''),
    fc.array(fc.constantFrom(...SEGMENTS, '{id}', '[0-9]+'), {
      minLength: 1,
      maxLength: 3,
      size: 'xsmall',
    }),
    fc.constantFrom('', '', '$', '/', '/', '/(.*)', '/.*', '/*'),
  )
  .map(([start, segments, end]) => `${start}${segments.join('/')}${end}`)

/** A check whose path may begin within a segment can be lost in an overlap, as the guide says. */
const rootedPath = anyPath.filter((path) => /^\^?\//.test(path))

const anyEntry = fc.record({ path: anyPath, method: fc.constantFrom(...METHODS) })

const some = (maxLength: number): fc.Arbitrary<readonly Entry[]> =>
  fc.array(anyEntry, { maxLength })

const rarely = <T>(arbitrary: fc.Arbitrary<T>, usual: T): fc.Arbitrary<T> =>
  fc.oneof({ arbitrary: fc.constant(usual), weight: 3 }, arbitrary)

const anyRights = fc.array(
  fc.record({ url: anyPath, methods: fc.subarray([...METHODS], { minLength: 1 }) }),
  { minLength: 1, maxLength: 2 },
)

const anyGiven: fc.Arbitrary<Given> = fc.record({
  listen: fc.constantFrom('/x/', '/x', '/a/', '/'),
  strips: fc.boolean(),
  isKeyless: fc.boolean(),
  ignored: some(2),
  black: some(2),
  white: fc.oneof(fc.constant([]), some(2)),
  headers: some(2),
  limits: some(1),
  internal: rarely(some(1), []),
  filtered: rarely(some(1), []),
  checked: fc.array(fc.record({ path: rootedPath, method: fc.constant('POST') }), { maxLength: 1 }),
  rights: fc.array(fc.option(anyRights), { minLength: 1, maxLength: 2 }),
  needsCertificate: rarely(rarely(fc.constant(true), false), false),
  isSuffix: rarely(fc.constant(true), false),
  isPrefix: fc.boolean(),
})

const anyAsked: fc.Arbitrary<Asked> = fc.record({
  path: fc
    .tuple(
      fc.array(fc.constantFrom(...SEGMENTS, 'c'), { maxLength: 4 }),
      fc.constantFrom('', '', '/'),
    )
    .map(([segments, end]) => `${segments.join('/')}${segments.length === 0 ? '' : end}`),
  method: fc.constantFrom(...METHODS),
  hasKey: rarely(fc.constant(false), true),
})

const BLOCKED_BELOW_RIGHT: Given = {
  listen: '/x/',
  strips: true,
  isKeyless: false,
  ignored: [],
  black: [{ path: '/drivers', method: 'GET' }],
  white: [],
  headers: [],
  limits: [],
  internal: [],
  filtered: [],
  checked: [],
  rights: [[{ url: '/lines/', methods: ['GET'] }]],
  needsCertificate: false,
  isSuffix: false,
  isPrefix: false,
}

test('what Tyk refuses, the gateway refuses', async () => {
  let [passed, refused] = [0, 0]
  await fc.assert(
    fc.asyncProperty(
      anyGiven,
      fc.array(anyAsked, { minLength: 6, maxLength: 10 }),
      async (given, requests) => {
        const inputs = imported(given)
        worker.adopt(...inputs)
        try {
          for (const asked of [...requests, ...combinations(given)]) {
            const path = `${given.listen.replace(/\/$/, '')}/${asked.path}`
            const seen = target.requests.length
            const { status } = await ask(path, asked)
            const isReached = target.requests.length > seen
            const isRefused = refusedByTyk(given, { ...asked, path })
            if (isRefused) refused += 1
            if (isReached) passed += 1
            expect({ path, status, isReached: isReached && isRefused }).toMatchObject({
              isReached: false,
            })
          }
        } finally {
          for (const { kind, name } of inputs) worker.remove(kind, name)
        }
      },
    ),
    {
      numRuns: RUNS,
      examples: [
        [BLOCKED_BELOW_RIGHT, [{ path: 'lines/4/drivers', method: 'GET', hasKey: true }]],
        [
          {
            ...BLOCKED_BELOW_RIGHT,
            rights: [null],
            checked: [{ path: '/{id}/a', method: 'POST' }],
          },
          [{ path: 'a', method: 'POST', hasKey: true }],
        ],
        [
          {
            ...BLOCKED_BELOW_RIGHT,
            isKeyless: true,
            ignored: [{ path: '/[0-9]+/{id}/*', method: 'GET' }],
            black: [{ path: '/b', method: 'GET' }],
            limits: [{ path: '/7/b', method: 'GET' }],
            rights: [null],
          },
          [{ path: '7/b', method: 'GET', hasKey: true }],
        ],
      ],
    },
  )
  // An import that refuses everything must not pass.
  expect(passed).toBeGreaterThan(refused / 10)
})

/** Requests that combine a refused path with another path of the definition. Random ones rarely have both. */
function combinations({
  black,
  internal,
  filtered,
  checked,
  white,
  headers,
  limits,
  rights,
}: Given): Asked[] {
  const written = (path: string): string =>
    path.replaceAll(/\{id\}|\[0-9\]\+/g, '7').replaceAll(/^\^?\/|[$(.*)]/g, '')
  const fronts = [
    ...rights.flatMap((urls) => urls ?? []).map(({ url }) => url),
    ...[...white, ...headers].map(({ path }) => path),
  ]
  const refused = [...black, ...internal, ...filtered, ...checked]
  const around = refused.flatMap(({ path, method }) =>
    limits.map((last) => ({
      path: `c/${written(path)}/${written(last.path)}`.replaceAll('//', '/'),
      method,
      hasKey: true,
    })),
  )
  return refused
    .flatMap(({ path, method }) =>
      fronts.flatMap((front) =>
        ['/', '/c/'].map((between) => ({
          path: `${written(front)}${between}${written(path)}`.replaceAll('//', '/'),
          method,
          hasKey: true,
        })),
      ),
    )
    .concat(around)
}

test('a token gets the policy of its own provider and client', async () => {
  const pairs = { a: await generateKeyPair('ES256'), b: await generateKeyPair('ES256') }
  const sets = new Map<string, string>()
  for (const [kid, { publicKey }] of Object.entries(pairs)) {
    sets.set(`/${kid}/keys`, JSON.stringify({ keys: [{ ...(await exportJWK(publicKey)), kid }] }))
  }
  const issuers = await startTarget(({ url }, response) => response.end(sets.get(url ?? '')))
  onTestFinished(() => issuers.close())
  const anyProvider = fc.constantFrom('a', 'b')
  const anyClient = fc.constantFrom('web', 'app')
  const anyClients = fc.dictionary(anyClient, fc.constantFrom('read', 'write'), { minKeys: 1 })
  const anyToken = fc.record({
    issuer: anyProvider,
    signer: anyProvider,
    client: anyClient,
    policy: fc.constantFrom('read', 'write'),
  })
  const property = fc.asyncProperty(
    fc.record({ a: anyClients, b: anyClients }),
    fc.array(anyToken, { minLength: 12, maxLength: 12 }),
    async (clients, tokens) => {
      const inputs = importedOpenId(clients, issuers.url)
      worker.adopt(...inputs)
      try {
        for (const { issuer, signer, client, policy } of tokens) {
          const token = await new SignJWT({
            iss: `${issuers.url}/${issuer}`,
            aud: client,
            sub: 'x',
          })
            .setProtectedHeader({ alg: 'ES256', kid: signer })
            .setExpirationTime('1h')
            .sign(pairs[signer].privateKey)
          const headers = { authorization: `Bearer ${token}` }
          const response = await fetch(`${worker.url}/x/${policy}`, { headers })
          await response.arrayBuffer()
          const isAllowed = clients[issuer][client] === policy
          expect(response.status).toBe(signer === issuer ? (isAllowed ? 200 : 403) : 401)
        }
      } finally {
        for (const { kind, name } of inputs) worker.remove(kind, name)
      }
    },
  )
  await fc.assert(property, { numRuns: Math.ceil(RUNS / 20) })
})

/** Each policy allows the path of its own name. */
function importedOpenId(
  clients: Readonly<Record<string, Readonly<Record<string, string>>>>,
  base: string,
): readonly DefinitionInput[] {
  const providers = Object.entries(clients).map(([name, own]) => ({
    issuer: `${base}/${name}`,
    client_ids: Object.fromEntries(Object.entries(own).map(([id, policy]) => [btoa(id), policy])),
  }))
  const policy = (name: string): object => ({
    access_rights: { shop: { allowed_urls: [{ url: `/${name}`, methods: ['GET'] }] } },
  })
  const files = {
    'apps/shop.json': {
      api_id: 'shop',
      use_openid: true,
      openid_options: { providers },
      proxy: { listen_path: '/x/', target_url: target.url },
    },
    'policies.json': { read: policy('read'), write: policy('write') },
  }
  return importFiles(files, {}, (url) => ({ jwks_uri: url.replace(/\.well-known.*/, 'keys') }))
}

async function ask(path: string, { method, hasKey }: Asked): Promise<Response> {
  const headers = hasKey ? { authorization: KEY } : undefined
  const response = await fetch(`${worker.url}${path}`, { method, ...(headers && { headers }) })
  await response.arrayBuffer()
  return response
}

function imported(given: Given): readonly DefinitionInput[] {
  const { listen, strips, isKeyless, rights, isPrefix } = given
  const actions = ({ path, method }: Entry): object => ({
    path,
    method_actions: { [method]: { action: 'no_action' } },
  })
  const definition = {
    name: 'Shop',
    api_id: 'shop',
    org_id: 'org',
    use_keyless: isKeyless,
    use_mutual_tls_auth: given.needsCertificate,
    client_certificates: [`org${'0'.repeat(64)}`],
    version_data: {
      not_versioned: true,
      versions: {
        Default: {
          name: 'Default',
          use_extended_paths: true,
          extended_paths: {
            ignored: given.ignored.map(actions),
            black_list: given.black.map(actions),
            white_list: given.white.map(actions),
            transform_headers: given.headers.map((each) => ({
              ...each,
              add_headers: { 'X-A': 'a' },
            })),
            internal: given.internal,
            transform_response: given.filtered.map((each) => ({
              ...each,
              template_data: { template_mode: 'file', template_source: 'missing.tmpl' },
            })),
            validate_json: given.checked.map((each) => ({ ...each, schema: { required: ['a'] } })),
            size_limits: given.limits.map((each) => ({ ...each, size_limit: 1_000 })),
            hard_timeouts: given.limits.map((each) => ({ ...each, timeout: 5 })),
          },
        },
      },
    },
    proxy: { listen_path: listen, target_url: target.url, strip_listen_path: strips },
    active: true,
  }
  const policies = rights.map((urls, at) => {
    const shop = { api_id: 'shop', versions: ['Default'], allowed_urls: urls }
    return [`p${at}`, { rate: 0, per: 0, quota_max: -1, access_rights: { shop } }] as const
  })
  const matching = {
    enable_path_prefix_matching: isPrefix,
    enable_path_suffix_matching: given.isSuffix,
  }
  const files = {
    'apps/shop.json': definition,
    'keys.json': {
      [KEY]: { org_id: 'org', apply_policies: policies.map(([id]) => id), expires: 0 },
    },
    'policies.json': Object.fromEntries(policies),
    'tyk.conf': { http_server_options: matching },
  }
  return importFiles(files)
}

function refusedByTyk(given: Given, { path, method, hasKey }: Asked): boolean {
  const rest = `/${path.slice(given.listen.length).replace(/^\//, '')}`
  const fits = (expression: string): boolean => {
    const source = expression
      .replaceAll('{id}', '([^/]+)')
      .replace(/\/\*$/, '/.*')
      .replace(/(?<!\$)$/, given.isSuffix ? '$' : '')
    const regex = new RegExp(given.isPrefix && source.startsWith('/') ? `^${source}` : source)
    return regex.test(rest) || regex.test(path)
  }
  const has = (list: readonly Entry[]): boolean =>
    list.some((entry) => entry.method === method && fits(entry.path))
  // No request has a certificate, and no client may see an unfiltered response.
  if (given.needsCertificate || has(given.internal) || has(given.filtered)) return true
  if (has(given.ignored)) return false
  if (has(given.black) || has(given.checked)) return true
  if (given.white.length > 0 && !has(given.white)) return true
  if (given.isKeyless) return false
  if (!hasKey) return true
  // Tyk joins the lists of all policies, and only an empty result allows every path.
  const urls = given.rights.flatMap((each) => each ?? [])
  return urls.length > 0 && !urls.some(({ url, methods }) => methods.includes(method) && fits(url))
}

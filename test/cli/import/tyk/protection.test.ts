/**
 * Goal: what Tyk refuses, the imported Apis refuse too. Method: random definitions, policies and requests. A small model of Tyk says
 * what it refuses, and a real gateway gets the same request. The model reads paths as Tyk's source does.
 */
import * as fc from 'fast-check'
import { afterAll, beforeAll, expect, test } from 'vitest'
import type { DefinitionInput } from '../../../../shared/definitions/kinds.ts'
import { startOneWorker, type OneWorker } from '../../../gateway/support/one-worker.ts'
import { startTarget, type TestTarget } from '../../../gateway/support/target.ts'
import { importFiles } from './import-files.ts'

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
  /** Null: the policy gives the whole API. */
  readonly rights: readonly Right[] | null
  readonly isPrefix: boolean
}

type Asked = { readonly path: string; readonly method: string; readonly hasKey: boolean }

const anyPath = fc
  .tuple(
    fc.constantFrom('', '', '^'),
    fc.array(fc.constantFrom(...SEGMENTS, '{id}', '[0-9]+'), { minLength: 1, maxLength: 3 }),
    fc.constantFrom('', '', '$', '/(.*)', '/.*'),
  )
  .map(([start, segments, end]) => `${start}/${segments.join('/')}${end}`)

const anyEntry = fc.record({ path: anyPath, method: fc.constantFrom(...METHODS) })

const some = (maxLength: number): fc.Arbitrary<readonly Entry[]> =>
  fc.array(anyEntry, { maxLength })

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
  rights: fc.option(anyRights),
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
  hasKey: fc.boolean(),
})

test('what Tyk refuses, the gateway refuses', async () => {
  let [passed, refused] = [0, 0]
  await fc.assert(
    fc.asyncProperty(
      anyGiven,
      fc.array(anyAsked, { minLength: 8, maxLength: 16 }),
      async (given, requests) => {
        const inputs = imported(given)
        worker.adopt(...inputs)
        try {
          for (const asked of requests) {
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
    { numRuns: 150 },
  )
  // An import that refuses everything must not pass.
  expect(passed).toBeGreaterThan(refused / 10)
})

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
            hard_timeouts: given.limits.map((each) => ({ ...each, timeout: 5 })),
          },
        },
      },
    },
    proxy: { listen_path: listen, target_url: target.url, strip_listen_path: strips },
    active: true,
  }
  const access = { shop: { api_id: 'shop', versions: ['Default'], allowed_urls: rights } }
  const files = {
    'apps/shop.json': definition,
    'keys.json': { [KEY]: { org_id: 'org', apply_policies: ['all'], expires: 0 } },
    'policies.json': {
      all: { active: true, rate: 0, per: 0, quota_max: -1, access_rights: access },
    },
    'tyk.conf': { http_server_options: { enable_path_prefix_matching: isPrefix } },
  }
  return importFiles(files)
}

function refusedByTyk(given: Given, { path, method, hasKey }: Asked): boolean {
  const rest = `/${path.slice(given.listen.length).replace(/^\//, '')}`
  const fits = (expression: string): boolean => {
    const source = expression.replaceAll('{id}', '([^/]+)')
    const regex = new RegExp(given.isPrefix && source.startsWith('/') ? `^${source}` : source)
    return regex.test(rest) || regex.test(path)
  }
  const has = (list: readonly Entry[]): boolean =>
    list.some((entry) => entry.method === method && fits(entry.path))
  if (has(given.ignored)) return false
  if (has(given.black)) return true
  if (given.white.length > 0 && !has(given.white)) return true
  if (given.isKeyless) return false
  if (!hasKey) return true
  return (
    given.rights !== null &&
    !given.rights.some(({ url, methods }) => methods.includes(method) && fits(url))
  )
}

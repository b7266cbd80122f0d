// @module-tag slow
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { importOpenapi } from '../../openapi/import.ts'
import type { ImportedDefinition } from '../../source.ts'
import { importedYaml } from '../../yaml.ts'
import { hashApiKey } from '#shared/definitions/consumers/api-key.ts'
import { runRequests } from '../support/run-requests.ts'

const TARGET = 'https://run.example'
const KEY = 'known-key'
const ADA: ImportedDefinition = {
  kind: 'Consumer',
  name: 'ada',
  spec: { credentials: { keys: [{ name: 'main', hash: hashApiKey(KEY) }] } },
}

/** Which credentials a request has for a scheme. No request has a token. */
const SCHEMES = {
  key: { type: 'apiKey', in: 'header', name: 'x-api-key' },
  other: { type: 'apiKey', in: 'query', name: 'key' },
  token: {
    type: 'oauth2',
    'x-google-issuer': 'https://id.example',
    'x-google-jwks_uri': 'https://id.example/keys',
    'x-google-audiences': 'shop',
  },
  strange: { type: 'basic' },
}
type SchemeName = keyof typeof SCHEMES

const METHODS = ['get', 'post', 'delete', 'options'] as const
const PATHS = ['/a', '/a/b', '/a/{x}', '/{x}/b', '/{x}', '/a/{x}.json', '/A', '/{y}/{x}'] as const
const CALLS = [
  '/a',
  '/a/b',
  '/a/c',
  '/c/b',
  '/c',
  '/a/c.json',
  '/A',
  '/a/',
  '//a',
  '/%61',
  '/a%2Fb',
]

type Security = readonly Partial<Record<SchemeName, readonly string[]>>[]

const anySecurity: fc.Arbitrary<Security> = fc.array(
  fc
    .subarray(Object.keys(SCHEMES) as SchemeName[], { maxLength: 2 })
    .map((names) => Object.fromEntries(names.map((name) => [name, []]))),
  { maxLength: 3 },
)
const anyOperation = fc
  .record({
    security: fc.option(anySecurity),
    'x-google-backend': fc.option(fc.constant({ address: `${TARGET}/fixed` })),
    'x-google-new': fc.constantFrom(null, null, null, null, null, true),
  })
  .map((operation): { readonly security?: Security; readonly 'x-google-new'?: true } => {
    const given = Object.entries(operation).filter(([, value]) => value !== null)
    return Object.fromEntries(given)
  })
const anyDocument = fc.record(
  {
    paths: fc.dictionary(
      fc.constantFrom(...PATHS),
      fc.dictionary(fc.constantFrom(...METHODS), anyOperation, { minKeys: 1 }),
      { minKeys: 1 },
    ),
    security: anySecurity,
    'x-google-allow': fc.constantFrom('all', 'configured'),
    'x-google-endpoints': fc.constant([{ name: 'shop.example', allowCors: true }]),
  },
  { requiredKeys: ['paths'] },
)
type Described = typeof anyDocument extends fc.Arbitrary<infer T> ? T : never
type Call = { readonly method: string; readonly path: string; readonly hasKey: boolean }

const anyCall: fc.Arbitrary<Call> = fc.record({
  method: fc.constantFrom(...METHODS),
  path: fc.constantFrom(...CALLS),
  hasKey: fc.boolean(),
})

/** Whether Google's gateway surely refuses a request, however the target reads its path. */
function refuses(document: Described, { method, path, hasKey }: Call): boolean {
  const segments = path.replace('%61', 'a').split('/')
  const fits = Object.entries(document.paths).flatMap(([template, operations]) => {
    const parts = template.split('/')
    const isSame =
      parts.length === segments.length && parts.every((part, at) => fitsPart(part, segments[at]))
    return isSame ? [{ template, operations: new Map(Object.entries(operations)) }] : []
  })
  // Preflight requests pass if no operation matches them.
  const isPreflight = method === 'options' && document['x-google-endpoints'] !== undefined
  const found = fits.filter(({ operations }) => operations.has(method)).toSorted(bySpecificity)[0]
  if (found === undefined)
    return document['x-google-allow'] !== 'all' && !(isPreflight && fits.length > 0)
  const isHidden = fits.toSorted(bySpecificity)[0]?.template !== found.template
  if (isPreflight && isHidden) return false
  const operation = found.operations.get(method)
  // The effect of an unknown extension cannot be determined.
  if (operation?.['x-google-new'] !== undefined) return true
  const security = operation?.security ?? document.security ?? []
  const holds = (name: string): boolean => hasKey && name === 'key'
  return security.length > 0 && !security.some((item) => Object.keys(item).every(holds))
}

function fitsPart(part: string, segment = ''): boolean {
  if (!part.includes('{')) return part === segment
  return part.endsWith('.json') ? /^.+\.json$/.test(segment) : segment !== ''
}

/** Fixed text comes before a parameter, from the left. */
function bySpecificity(a: { readonly template: string }, b: { readonly template: string }): number {
  const rank = ({ template }: { readonly template: string }): string =>
    template
      .replaceAll(/[^/{}]*\{\w+\}\.json/g, '1')
      .replaceAll(/\{\w+\}/g, '2')
      .replaceAll(/[a-zA-Z]+/g, '0')
  return rank(a) < rank(b) ? -1 : 1
}

test('requests that were rejected before do not reach a target', async () => {
  const calls = fc.array(anyCall, { minLength: 20, maxLength: 30 })
  await fc.assert(
    fc.asyncProperty(anyDocument, calls, async (document, all) => {
      const text = JSON.stringify({
        swagger: '2.0',
        info: { title: 'shop' },
        'x-google-backend': { address: TARGET },
        securityDefinitions: SCHEMES,
        ...document,
      })
      const { definitions } = importOpenapi({
        files: [{ name: 'openapi.json', text }],
        read: () => undefined,
        document: () => undefined,
        env: {},
        options: { defaults: false, keepErrors: false },
      })
      const requests = all
        .filter((call) => refuses(document, call))
        .map(({ method, path, hasKey }) => ({
          send: {
            method: method.toUpperCase(),
            url: `http://shop.example${path}`,
            headers: hasKey ? { 'x-api-key': KEY } : {},
            body: '',
          },
          reply: { status: 200, headers: {}, body: 'ok' },
          target: 'none' as const,
          response: { headers: {} },
        }))
      const file = { targets: { [TARGET]: 'run' }, documents: {}, requests }
      expect(await runRequests(importedYaml([...definitions, ADA]), file)).toEqual([])
    }),
    { numRuns: 40 },
  )
})

// Goal: rules by country follow the operator's file, and no fault of that file lets a client in.
// @module-tag slow
import { renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, expect, test } from 'vitest'
import { api, stopAll, targets, testGateway } from 'raftway/testing'
import { schema } from '../ip-deny/options.ts'
import { countryDatabase } from '#test/kit/country-database.ts'
import { temporaryFolder } from '#test/kit/folders.ts'

afterEach(stopAll)

const [GERMAN, AMERICAN, GERMAN_V6, PRIVATE] = ['53.0.0.1', '8.8.8.8', '2001:db8::1', '10.0.0.1']
const COUNTRIES = { '53.0.0.0/8': 'DE', '8.0.0.0/8': 'US', '2001:db8::/32': 'DE' }

/** `file`: its contents, `missing`, or null for a gateway without the option. */
async function setUp(file: Buffer | 'missing' | null) {
  const path = join(temporaryFolder(), 'countries.mmdb')
  if (Buffer.isBuffer(file)) writeFileSync(path, file)
  const pluginOptions = file === null ? {} : { 'country-database': path }
  const gateway = await testGateway({
    options: { network: { trustedProxies: ['127.0.0.1'] }, pluginOptions },
  })
  const routes = {
    allow: { 'ip-allow': { countries: ['DE'], networks: ['8.8.4.4'] } },
    deny: { 'ip-deny': { countries: ['DE'] } },
    strict: { 'ip-deny': { countries: ['unknown'] } },
    open: {},
  }
  gateway.apply(
    ...Object.entries(routes).map(([name, plugins]) =>
      api(name, `/${name}`, targets(gateway.target.url), { plugins }),
    ),
  )
  const statuses = (route: keyof typeof routes, ...addresses: readonly string[]) =>
    Promise.all(
      addresses.map(
        async (address) =>
          (await gateway.fetch(`/${route}`, { headers: { 'x-forwarded-for': address } })).status,
      ),
    )
  const replace = (bytes: Buffer): void => {
    writeFileSync(`${path}.new`, bytes)
    renameSync(`${path}.new`, path)
  }
  return { gateway, replace, statuses }
}

test('a client is listed by its country or its network', async () => {
  const { gateway, statuses } = await setUp(countryDatabase(COUNTRIES))
  const all = [GERMAN, GERMAN_V6, `::ffff:${GERMAN}`, AMERICAN, '8.8.4.4', PRIVATE]
  expect(await statuses('allow', ...all)).toEqual([200, 200, 200, 403, 200, 403])
  expect(await statuses('deny', ...all)).toEqual([403, 403, 403, 200, 200, 200])
  expect(await statuses('strict', GERMAN, PRIVATE)).toEqual([200, 403])
  expect(gateway.records().map(({ reason }) => reason)).toContain(
    'the country of the client is US, which ip-allow does not list',
  )
})

test.each([
  ['no option', null, 'start it with --country-database'],
  ['a missing file', 'missing', 'ENOENT'],
  ['an empty file', Buffer.alloc(0), 'not a complete database'],
  ['half a file', countryDatabase(COUNTRIES).subarray(0, 500), 'not a complete database'],
  [
    'a database of something else',
    countryDatabase({ '53.0.0.0/8': 'AS31399' }),
    'have no countries',
  ],
] as const)('with %s, only networks decide, and other routes work', async (_name, file, reason) => {
  const { gateway, statuses } = await setUp(file)
  expect(await statuses('deny', GERMAN, AMERICAN)).toEqual([500, 500])
  expect(await statuses('allow', GERMAN, '8.8.4.4')).toEqual([500, 200])
  expect(await statuses('open', GERMAN)).toEqual([200])
  expect(gateway.records()[0]?.reason).toContain(reason)
})

test('a database without IPv6 admits no such client', async () => {
  const { statuses } = await setUp(countryDatabase({ '53.0.0.0/8': 'DE' }, 4))
  expect(await statuses('deny', GERMAN, AMERICAN, GERMAN_V6)).toEqual([403, 200, 500])
})

test('a file that appears or changes is used', async () => {
  const { replace, statuses } = await setUp('missing')
  expect(await statuses('deny', GERMAN)).toEqual([500])
  replace(countryDatabase(COUNTRIES))
  await expect.poll(() => statuses('deny', GERMAN, AMERICAN)).toEqual([403, 200])
  replace(countryDatabase({ '8.0.0.0/8': 'DE' }))
  await expect.poll(() => statuses('deny', GERMAN, AMERICAN)).toEqual([200, 403])
})

test.each([
  ['NO', true],
  ['XK', true],
  ['UK', false],
  ['de', false],
  ['EU', false],
  ['DEU', false],
  ['QQ', false],
])('the code %s is valid: %s', (code, isValid) => {
  expect(schema.safeParse({ countries: [code] }).success).toBe(isValid)
})

test('a list needs networks or countries', () => {
  expect(schema.safeParse({}).error?.message).toContain('is required, unless there is `countries`')
})

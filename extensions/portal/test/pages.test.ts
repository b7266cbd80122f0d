// Goal: gateways serve the login and the account safely, and shield the leader. Method: one node, two gateways, and plain HTTP requests.
// @module-tag slow
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import type { RunningGateway } from '#gateway/main.ts'
import { call } from '#test/conformance/api-client.ts'
import {
  CLIENT_ID,
  CLIENT_SECRET,
  startOpenIdProvider,
} from '#test/gateway/support/openid-provider.ts'
import { startTarget } from '#test/gateway/support/target.ts'
import { startCluster, type Cluster } from '#test/nodes/cluster.ts'
import { clusterForTest } from '#test/nodes/support.ts'
import { SEAL_KEYS } from '#test/nodes/watched-node.ts'
import { ANALYTICS } from '#extensions/analytics/test/store/store-options.ts'
import { put } from '#test/kit/put.ts'
import { TestPortal } from './leader.ts'
import { startPortalGateway, Visitor, type Response } from './visitor.ts'

let cluster: Cluster
let first: RunningGateway
let second: RunningGateway
let url: string

beforeAll(async () => {
  cluster = await startCluster(1, () => ({ sealKeys: SEAL_KEYS }))
  url = cluster.url(0)
  first = await startPortalGateway(cluster, 'first')
  second = await startPortalGateway(cluster, 'second')
  const plugins = { 'key-auth': {}, reply: { status: 200 } }
  await put(url, 'apis/shop?wait=applied', {
    hosts: ['shop.test'],
    routes: [{ path: '/' }],
    plugins,
  })
})

afterAll(async () => {
  await Promise.all([first.stop(), second.stop()])
  await cluster.close()
})

const USERS = '/portal/api-umbrella/v1/users'
const JSON_TYPE = { 'content-type': 'application/json' }

/** Opens a portal at /portal/ of its own host. `routes` replace that route. */
async function open(options: Parameters<typeof TestPortal.open>[1] = {}, routes?: object[]) {
  const { openid, ...others } = options
  const portal = await TestPortal.open(url, others)
  const { spec } = (await call(url, `GET /v1/apis/${portal.name}`)).body
  Object.assign(spec.plugins.portal, { openid })
  await put(url, `apis/${portal.name}?wait=applied`, {
    ...spec,
    ...(routes && { routes }),
  })
  const visitor = (gateway = first) => new Visitor(gateway, `${portal.name}.test`)
  /** Saves the proof of work. */
  const loggedIn = async (email: string) => {
    const each = visitor()
    each.cookies.set('raftway-portal', (await portal.logIn(email)).session)
    return each
  }
  return { portal, spec, visitor, loggedIn }
}

const keyIn = ({ text }: Response): string => /rwk_[\w-]+/.exec(text)?.[0] ?? ''
const statusWith = async (key: string): Promise<number> =>
  (await new Visitor(first, 'shop.test').send('GET /', { 'x-api-key': key })).status
const pageWith = (status: number, words: string) => ({
  status,
  text: expect.stringContaining(words),
})

test('a proof and a code work once across gateways, and only a POST uses up a code', async () => {
  const { portal, visitor } = await open()
  const ann = visitor()
  const form = { email: 'ann@example.com', proof: await ann.prove() }
  const { challenge, solution } = JSON.parse(form.proof)
  const later = { ...challenge, parameters: { ...challenge.parameters, nonce: '00' } }
  const wrong = [
    { challenge, solution: { ...solution, derivedKey: '00' } },
    { challenge: later, solution },
    { challenge },
    null,
  ]
  for (const proof of ['', ...wrong.map((each) => JSON.stringify(each))])
    expect(await ann.post('/portal/login', { ...form, proof })).toMatchObject(
      pageWith(400, 'check of your browser'),
    )
  expect(await (await open()).visitor().post('/portal/login', form)).toMatchObject(
    pageWith(400, 'check of your browser'),
  )

  ann.gateway = second
  expect(await ann.post('/portal/login', form)).toMatchObject(pageWith(200, 'We have sent a code'))
  const code = portal.lastCode()
  expect(ann.field('ticket')).toBe(code.ticket)
  expect(await visitor().post('/portal/login', form)).toMatchObject(pageWith(400, 'already sent'))
  expect(portal.mails).toHaveLength(1)

  await ann.send(`GET /portal/confirm?ticket=${code.ticket}&code=${code.code}`)
  expect(ann.cookies.size).toBe(0)
  expect(await ann.post('/portal/confirm', { ...code, code: '1' })).toMatchObject(
    pageWith(400, code.ticket),
  )
  ann.gateway = first
  const { headers } = await ann.post('/portal/confirm', code, {
    'sec-fetch-site': 'same-origin',
    'x-forwarded-proto': 'https',
  })
  expect(headers).toMatchObject({
    location: '/portal/account',
    'set-cookie': expect.stringMatching(
      /^raftway-portal=[\w.-]+; Path=\/portal\/account; Max-Age=43200; HttpOnly; SameSite=Lax; Secure$/,
    ),
  })
  expect(await visitor(second).post('/portal/confirm', code)).toMatchObject(
    pageWith(400, 'already used'),
  )
  ann.gateway = second
  expect(await ann.send('GET /portal/account')).toMatchObject({
    ...pageWith(200, 'ann@example.com'),
    headers: {
      'cache-control': 'no-store',
      'content-security-policy': expect.not.stringContaining('unsafe'),
    },
  })
})

test('a key is shown once and works at once, until it is replaced or revoked', async () => {
  const { portal, loggedIn } = await open()
  const ann = await loggedIn('ann@example.com')
  expect(await ann.change('choose-plan', { plan: 'plus' })).toMatchObject(
    pageWith(400, 'Accept the terms'),
  )
  expect(ann.page).not.toContain('internal')
  const choice = { action: 'choose-plan', revision: '0', plan: 'plus', terms: 'on' }
  const key = keyIn(await ann.post('/portal/account', choice))
  expect(await statusWith(key)).toBe(200)
  expect(await ann.post('/portal/account', choice)).toMatchObject(pageWith(409, key.slice(-4)))
  expect(ann.page).not.toContain('rwk_')

  const name = ann.field('key')
  const rotated = keyIn(await ann.change('rotate-key', { key: name }))
  expect([await statusWith(key), await statusWith(rotated)]).toEqual([200, 200])
  expect((await ann.change('revoke-key', { key: name })).status).toBe(303)
  expect(await statusWith(key)).toBe(401)
  const lost = keyIn(await ann.change('create-key', { key: 'laptop' }))
  const replaced = keyIn(await ann.change('replace-key', { key: 'laptop' }))
  expect([await statusWith(lost), await statusWith(replaced)]).toEqual([401, 200])

  expect(await ann.change('delete-account')).toMatchObject(pageWith(200, 'Account deleted'))
  expect([ann.cookies.size, await portal.consumers()]).toEqual([0, []])
})

test('a logout ends the session, also for a copy of its cookie', async () => {
  const { visitor, loggedIn } = await open()
  const [ann, thief] = [await loggedIn('ann@example.com'), visitor(second)]
  for (const [name, value] of ann.cookies) thief.cookies.set(name, value)
  await ann.change('log-out')
  expect((await ann.send('GET /portal/account')).headers['location']).toBe('/portal/login')
  expect(await thief.send('GET /portal/account')).toMatchObject(pageWith(401, 'Log in again'))
})

test('forms from other sites are refused, and what visitors type is escaped', async () => {
  const { portal, loggedIn } = await open()
  const ann = await loggedIn('ann@example.com')
  const form = { action: 'choose-plan', revision: '0', plan: 'free' }
  const own = `http://${ann.host}`
  const foreign = [
    {},
    { origin: 'null' },
    { origin: `${own}:81` },
    { origin: own, 'sec-fetch-site': 'same-site' },
  ]
  for (const path of ['account', 'login', 'confirm'])
    for (const headers of foreign)
      expect(await ann.post(`/portal/${path}`, form, headers)).toMatchObject(
        pageWith(403, 'another site'),
      )
  expect(await portal.consumers()).toEqual([])

  const attack = '"><img src=x>'
  expect((await ann.post('/portal/login', { email: attack })).text).not.toContain('<img')
  expect((await ann.post('/portal/confirm', { ticket: attack })).text).not.toContain('<img')
  expect((await ann.post('/portal/login', { email: 'x'.repeat(40_000) })).status).toBe(413)
  expect((await ann.send('DELETE /portal/account')).headers['allow']).toBe('GET, HEAD, POST')
})

test('the session cookie reaches no target and no template, even below the path of the account', async () => {
  const target = await startTarget(({ headers }, response) =>
    response.end(JSON.stringify([headers.cookie, headers['x-copy']])),
  )
  onTestFinished(() => target.close())
  const { loggedIn } = await open({}, [{ path: '/' }])
  const ann = await loggedIn('ann@example.com')
  const copy = { headers: { request: { set: { 'X-Copy': '{{header.cookie}}' } } } }
  await put(url, 'apis/neighbor?wait=applied', {
    hosts: [ann.host],
    routes: [{ path: '/account/plain' }, { path: '/account/copy', plugins: copy }],
    upstream: { targets: [{ url: target.url }] },
  })
  ann.cookies.set('raftway-other', '1')
  expect(await ann.send('GET /account')).toMatchObject(pageWith(200, 'action="/account"'))
  expect((await ann.send('GET /account/plain')).text).toBe('["raftway-other=1",null]')
  expect((await ann.send('GET /account/copy')).text).toBe('["raftway-other=1","raftway-other=1"]')
})

test('a login with OpenID needs a verified address, and leaves only the cookie of the portal', async () => {
  const provider = await startOpenIdProvider()
  onTestFinished(() => provider.target.close())
  await put(url, 'secrets/client?wait=applied', { value: CLIENT_SECRET, hosts: [provider.issuer] })
  await put(url, 'secrets/session?wait=applied', {
    value: 'a secret that seals the sessions of oidc',
  })
  const secrets = { clientSecret: { secret: 'client' }, sessionSecret: { secret: 'session' } }
  const oidc = {
    issuer: provider.issuer,
    clientId: CLIENT_ID,
    callbackPath: '/portal/openid/callback',
    keepIdToken: true,
    ...secrets,
  }
  const logIn = async (claims: object, more: object = {}, plugins: object = { oidc }) => {
    provider.habits.claims = claims
    const routes = [{ path: '/portal' }, { path: '/portal/openid', plugins }]
    const ann = (await open({ openid: { title: 'Example ID', ...more } }, routes)).visitor()
    expect((await ann.send('GET /portal/login')).text).toContain('href="/portal/openid"')
    let response = await ann.send('GET /portal/openid', { accept: 'text/html' })
    for (let step = 0; step < 5 && response.headers['location'] !== undefined; step++) {
      let next = new URL(String(response.headers['location']), `http://${ann.host}`)
      if (next.host !== ann.host)
        next = new URL((await fetch(next, { redirect: 'manual' })).headers.get('location') ?? '')
      response = await ann.send(`GET ${next.pathname}${next.search}`)
    }
    return { ...response, cookies: [...ann.cookies.keys()] }
  }
  const email = 'ann@example.com'
  const accepted = { ...pageWith(200, `Logged in as ${email}`), cookies: ['raftway-portal'] }
  expect(await logIn({ email, email_verified: true })).toMatchObject(accepted)
  expect(await logIn({ email }, { trustEmail: true })).toMatchObject(accepted)
  expect(await logIn({ email, email_verified: 'false' })).toMatchObject({
    ...pageWith(403, 'not confirmed'),
    cookies: [],
  })
  expect(await logIn({ email, email_verified: true, groups: 'g'.repeat(3_500) })).toMatchObject(
    accepted,
  )
  expect(await logIn({ email, email_verified: true, groups: 'g'.repeat(6_000) })).toMatchObject({
    ...pageWith(503, 'Use a code'),
    cookies: [],
  })
  provider.habits.userInfo = { email, email_verified: true }
  expect(await logIn({})).toMatchObject(pageWith(403, 'not confirmed'))
  expect(await logIn({ email, email_verified: true }, {}, {})).toMatchObject(
    pageWith(503, 'not set up'),
  )
})

test('the form of API Umbrella works as JSON and as a form, and the key comes after the confirmation', async () => {
  const { portal, visitor } = await open({ apiUmbrella: { plan: 'plus' } })
  const ann = visitor()
  const cors = { 'access-control-allow-origin': '*' }
  expect(await ann.send(`OPTIONS ${USERS}.json`)).toMatchObject({
    status: 204,
    headers: { ...cors, 'access-control-allow-headers': 'Content-Type, X-Api-Key' },
  })
  const send = async (user: unknown) => {
    const response = await ann.send(
      `POST ${USERS}.json`,
      JSON_TYPE,
      JSON.stringify({ user, options: { verify_email: false } }),
    )
    expect(response.headers).toMatchObject(cors)
    return { status: response.status, ...JSON.parse(response.text) }
  }
  const user = { email: 'ann@example.com', first_name: 'Ann', terms_and_conditions: true }
  expect(await send(null)).toMatchObject({
    status: 422,
    errors: [{ field: 'email' }, { field: 'terms_and_conditions' }],
  })
  expect(await send({ ...user, email: 'ann' })).toMatchObject({
    status: 422,
    errors: [
      { code: 'INVALID_INPUT', field: 'email', full_message: expect.stringMatching(/^Email: /) },
    ],
  })
  expect(await send(user)).toMatchObject({
    status: 201,
    user: { email: user.email },
    options: { verify_email: true },
  })
  expect([ann.page.includes('api_key'), await portal.consumers()]).toEqual([false, []])
  expect(await statusWith(keyIn(await ann.post('/portal/confirm', portal.lastCode())))).toBe(200)
  expect(await portal.consumers()).toMatchObject([
    { spec: { plans: ['plus'], metadata: { firstName: 'Ann', source: 'api' } } },
  ])

  const form = { 'user[email]': 'bob@example.com', 'user[terms_and_conditions]': '1' }
  expect((await ann.post(USERS, form, {})).status).toBe(201)
  expect((await (await open()).visitor().post(USERS, form, {})).status).toBe(404)
})

test('10,000 unverified sign-ups through a gateway create no revision, and few reach the leader or cause a mail', async () => {
  const { portal, visitor } = await open({
    apiUmbrella: { plan: 'free' },
    limits: { codesPerDay: 50 },
  })
  const { commitIndex, revision } = cluster.node(0).plane.status()
  const numbers = Array(10_000).keys()
  const statuses = new Map<number, number>()
  const flood = async (): Promise<void> => {
    for (const at of numbers) {
      const form = { 'user[email]': `bot@domain-${at}.example`, 'user[terms_and_conditions]': '1' }
      const { status } = await visitor().post(USERS, form)
      statuses.set(status, (statuses.get(status) ?? 0) + 1)
    }
  }
  await Promise.all(Array.from({ length: 4 }, flood))
  expect(cluster.node(0).plane.status()).toMatchObject({ commitIndex, revision })
  expect(portal.mails).toHaveLength(50)
  // 429 comes from the leader, and 503 from the gateway, which passes on 600 per minute.
  expect([...statuses.keys()]).toEqual([201, 429, 503])
  expect(statuses.get(503)).toBeGreaterThan(5_000)
})

test('a gateway itself limits each client', async () => {
  const { visitor } = await open({
    apiUmbrella: { plan: 'free' },
    limits: { codesPerClientHour: 1 },
  })
  const bot = visitor()
  const form = { 'user[email]': 'bot@example.com', 'user[terms_and_conditions]': '1' }
  await bot.post(USERS, form)
  expect(await bot.post(USERS, form)).toMatchObject(
    pageWith(429, 'too many requests from your network'),
  )
  for (let at = 0; at < 300; at++) await bot.post('/portal/login', {})
  expect([
    (await bot.send('GET /portal/challenge')).status,
    (await visitor().send('GET /portal/challenge')).status,
  ]).toEqual([429, 200])
})

const USUAL = {
  title: 'APIs',
  plans: ['free'],
  mail: { url: 'smtp://mail.example.com', from: 'api@example.com' },
}

test.for([
  [
    /routes\.1\.plugins\.portal.*differs from plugins\.portal/,
    {},
    { path: '/b', plugins: { portal: { ...USUAL, title: 'B' } } },
  ],
  [/routes\.1.*match: prefix/, {}, { path: '/{tenant}', match: 'template' }],
  [/portal\.openid.*needs a route/, { openid: { title: 'ID' } }, { path: '/b' }],
  [
    /routes\.1.*keepIdToken: true/,
    { openid: { title: 'ID' } },
    {
      path: '/a/openid',
      plugins: {
        oidc: {
          issuer: 'https://id.example.com',
          clientId: 'a',
          clientSecret: { secret: 'other' },
          sessionSecret: { secret: 'session' },
          callbackPath: '/a/openid/callback',
        },
      },
    },
  ],
  [/too light/, { colors: { accent: '#ffcc00' } }, { path: '/b' }],
  [/data:image/, { logo: '//cdn.example.com/logo.png' }, { path: '/b' }],
] as const)('an invalid portal is refused with %s', async ([message, options, route]) => {
  const spec = { routes: [{ path: '/a' }, route], plugins: { portal: { ...USUAL, ...options } } }
  expect((await call(url, 'PUT /v1/apis/refused', { json: { spec } })).text).toMatch(message)
})

test('a failing mail server and an absent control plane give a clear page, and public pages keep working', async () => {
  const pages = [
    { name: 'guide', title: 'Guide', text: '# Start\n<script>x</script> [a](javascript:x)' },
  ]
  const { portal, loggedIn } = await open({ pages })
  const ann = await loggedIn('ann@example.com')
  const form = { email: 'ann@example.com', proof: await ann.prove() }
  portal.mailStatus = 500
  expect(await ann.post('/portal/login', form)).toMatchObject(pageWith(503, 'cannot send mail'))

  await cluster.node(0).stop()
  onTestFinished(async () => void (await cluster.node(0).start({ sealKeys: SEAL_KEYS })))
  expect(await ann.post('/portal/login', form)).toMatchObject(
    pageWith(503, 'not available right now'),
  )
  expect(await ann.send('GET /portal/account')).toMatchObject(
    pageWith(503, 'Your keys keep working'),
  )
  expect(await ann.post('/portal/account', { action: 'create-key', revision: '1' })).toMatchObject(
    pageWith(503, 'not confirmed'),
  )
  expect((await ann.send('GET /portal/')).status).toBe(200)
  expect(await ann.send('GET /portal/pages/guide')).toMatchObject(
    pageWith(200, '<h2>Start</h2>\n<p>&lt;script&gt;x&lt;/script&gt; [a](javascript:x)</p>'),
  )
})

test('the plugin `cors` does not let another origin read an account', async () => {
  const { portal, spec, loggedIn } = await open()
  const cors = { origins: ['https://app.example.com'], credentials: true }
  await put(url, `apis/${portal.name}?wait=applied`, {
    ...spec,
    plugins: { ...spec.plugins, cors },
  })
  const ann = await loggedIn('ann@example.com')
  for (const more of [{}, { 'sec-fetch-site': 'same-site' }]) {
    const headers = { origin: 'https://app.example.com', ...more }
    const { status, text } = await ann.send('GET /portal/account', headers)
    expect([status, text.includes('ann@')]).toEqual([403, false])
  }
  // A link on another site sends no Origin.
  expect(await ann.send('GET /portal/account', { 'sec-fetch-site': 'cross-site' })).toMatchObject(
    pageWith(200, 'ann@example.com'),
  )
})

test('the plugin `headers` cannot make a response for one visitor cacheable', async () => {
  const { portal, spec, visitor, loggedIn } = await open()
  const headers = { response: { set: { 'Cache-Control': 'public, max-age=600' } } }
  await put(url, `apis/${portal.name}?wait=applied`, {
    ...spec,
    plugins: { ...spec.plugins, headers },
  })
  const ann = await loggedIn('ann@example.com')
  const responses = [
    await visitor().send('GET /portal/account'),
    await visitor().send('GET /portal/challenge'),
    await ann.change('choose-plan', { plan: 'free' }),
    await ann.change('delete-account'),
  ]
  for (const each of responses) expect(each.headers['cache-control']).toBe('no-store')
})

test('a page of the portal can have a route of its own', async () => {
  const paths = ['/portal/', '/portal/login', '/portal/account', '/portal/apis/', '/account']
  const routes = paths.map((path) => ({ path }))
  const ann = await (await open({}, routes)).loggedIn('ann@example.com')
  expect(await ann.send('GET /portal/login')).toMatchObject(pageWith(200, 'action="/portal/login"'))
  expect(await ann.send('GET /portal/account')).toMatchObject(pageWith(200, 'ann@example.com'))
  expect((await ann.send('GET /portal/apis/unknown')).status).toBe(404)
  expect(await ann.send('GET /account/login')).toMatchObject(pageWith(200, '"/account/login"'))
})

test('an account says so when the requests of a stopped node are missing', async (context) => {
  const nodes = clusterForTest(context)
  await nodes.found(3, { analytics: ANALYTICS })
  await nodes.lead(0)
  const gateway = await startPortalGateway(nodes, 'third')
  onTestFinished(() => gateway.stop())
  const portal = await TestPortal.open(nodes.url(0))
  const ann = new Visitor(gateway, `${portal.name}.test`)
  ann.cookies.set('raftway-portal', (await portal.signUp('ann@example.com')).session)
  const account = async (): Promise<string> => (await ann.send('GET /portal/account')).text
  await expect.poll(account).toContain('You have sent no requests')
  await nodes.node(2).stop()
  expect(await account()).toContain('Some statistics are not available')
})

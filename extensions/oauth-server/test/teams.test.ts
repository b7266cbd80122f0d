// Goal: a team uses an issuer only while it is shared, and a token is valid only where its Consumer is. Method: a real node and gateway.
// @module-tag processes
import { expect, test } from 'vitest'
import { operationsOf, type Input } from '#test/nodes/group-cluster.ts'
import { client, CLIENT, server, startIssuer, tokenPlan } from './issuer.ts'

const team = (spec: object = {}, name = 'shop'): Input => ({
  kind: 'Team',
  name,
  spec: { groups: ['default'], hosts: [`127.0.0.1/${name}`], ...spec },
})

async function startTeams() {
  const started = await startIssuer()
  const { issuer, put } = started
  const shop = (jwt?: object) => ({
    kind: 'Api',
    name: 'shop',
    team: 'shop',
    spec: {
      hosts: ['127.0.0.1'],
      routes: [{ path: '/shop' }],
      plugins: { jwt, reply: { body: '{{consumer.name}}' } },
    },
  })
  const share = (...sharedWith: string[]) => put(Object.assign(server(issuer), { sharedWith }))
  await put(team({ accept: ['default'] }), tokenPlan('partner', ['orders', 'shop']))
  return { ...started, shop, share }
}

test.each(['issuers', 'keys', 'Defaults'])(
  'a team accepts an issuer in %s only while it is shared',
  async (place) => {
    const { admin, call, fetchToken, issuer, put, share, shop } = await startTeams()
    const jwt = place === 'keys' ? { keys: [{ issuer }] } : { issuers: [issuer] }
    if (place === 'Defaults')
      await put({ kind: 'Defaults', name: 'default', spec: { plugins: { jwt } } })
    const api = shop(place === 'Defaults' ? undefined : jwt)
    expect(await admin('POST /v1/transactions', { operations: operationsOf([api]) })).toMatchObject(
      {
        status: 422,
        text: expect.stringContaining('not shared with the team shop'),
      },
    )
    await share('shop')
    await put(api)
    const token = await fetchToken()
    expect(await call(token, '/shop')).toBe(CLIENT)
    expect((await share()).warnings).toEqual([expect.stringContaining('503: /shop')])
    expect([await call(token, '/shop'), await call(token)]).toEqual([503, CLIENT])
    await share('*')
    expect(await call(token, '/shop')).toBe(CLIENT)
  },
)

test('a token is issued and valid only where the team of its Consumer is accepted', async () => {
  const { call, fetchToken, issuer, put, request, share, shop } = await startTeams()
  await share('shop')
  await put(shop({ issuers: [issuer] }))
  const token = await fetchToken()
  await put(team())
  expect([await call(token, '/shop'), await call(token)]).toEqual([
    expect.toBeOneOf([401, 403]),
    CLIENT,
  ])

  const owned = [client(), tokenPlan('partner', ['orders', 'shop'])].map((each) => ({
    ...each,
    team: 'shop',
  }))
  await put(...owned)
  expect((await request()).json['error']).toBe('invalid_client')
  await put({ kind: 'Team', name: 'default', spec: { accept: ['shop'] } })
  expect(await call(await fetchToken(), '/shop')).toBe(CLIENT)
})

test('the removal of an issuer names who lists it, and nobody else can start to', async () => {
  const { admin, trusting } = await startIssuer()
  expect((await admin('DELETE /v1/apis/auth')).body.warnings).toEqual([
    expect.stringContaining('Api/orders'),
  ])
  const write = async (api: Input) => (await admin(`PUT /v1/apis/${api.name}`, api)).status
  expect([
    await write(trusting('orders', { https: 'redirect' })),
    await write(trusting('billing')),
  ]).toEqual([200, 422])
})

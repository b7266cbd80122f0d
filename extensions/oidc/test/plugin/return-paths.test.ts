// Goal: browsers can return to the paths of a login.
import { describe, expect, test } from 'vitest'
import { api } from '#test/shared/routing/samples.ts'
import { issuesOf, routeIssues } from '#test/shared/routing/issue-lines.ts'

describe('the callback path of a login', () => {
  const oidc = {
    issuer: 'https://id.example.com',
    clientId: 'shop',
    sessionSecret: { secret: 'session' },
    callbackPath: '/shop/in',
  }

  test('must lead to a route of the API with the same client, which may have its own options', () => {
    const open = { path: '/shop/open', plugins: { oidc: false } } as const
    expect(issuesOf(api('a', { routes: [{ path: '/shop' }, open], plugins: { oidc } }))).toEqual([])
    const admin = { path: '/admin', plugins: { oidc: { ...oidc, sessionLifetime: '1m' } } }
    expect(issuesOf(api('a', { routes: [{ path: '/' }, admin], plugins: { oidc } }))).toEqual([])
    const out = { ...oidc, logoutPath: '/shop/out' }
    expect(issuesOf(api('a', { routes: [{ path: '/shop' }], plugins: { oidc: out } }))).toEqual([])
  })

  test('must not lead to a missing route or another client', () => {
    expect(issuesOf(api('a', { routes: [{ path: '/other' }], plugins: { oidc } }))).toEqual([
      'Api/a spec.plugins.oidc.callbackPath: matches no route of this API',
    ])
    const post = { path: '/shop/in', methods: ['POST'], plugins: { oidc } }
    expect(routeIssues(post)).toEqual(['0.plugins.oidc.callbackPath: matches no route of this API'])
    const out = { ...oidc, logoutPath: '/out' }
    expect(routeIssues({ path: '/shop', plugins: { oidc: out } }, { path: '/' })).toEqual([
      '0.plugins.oidc.logoutPath: matches route 1, which has no oidc',
    ])
    const cookie = { ...oidc, cookie: 'other' }
    const routes = [
      { path: '/shop', plugins: { oidc } },
      { path: '/admin', plugins: { oidc: cookie } },
    ]
    expect(routeIssues(...routes)).toEqual([
      '1.plugins.oidc.callbackPath: matches route 0, which has a different oidc',
    ])
  })
})

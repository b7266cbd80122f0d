import { createHmac } from 'node:crypto'
import { expect, test } from 'vitest'
import { importTyk } from '../../tyk/import.ts'
import { importText, runCalls } from '../support/run-calls.ts'
import { importFiles } from './import-files.ts'

const proxy = { listen_path: '/x/', target_url: 'http://shop:80' }

test('a request that was signed for Tyk is accepted while its key is active', async () => {
  const session = { hmac_enabled: true, hmac_string: 'secret', access_rights: { shop: {} } }
  const definitions = importFiles({
    'apps/shop.json': { api_id: 'shop', enable_signature_checking: true, proxy },
    'keys.json': { active: session, inactive: { ...session, is_inactive: true } },
  })
  const date = new Date().toUTCString()
  const signed = (keyId: string, secret: string) => {
    const signature = createHmac('sha256', secret).update(`date: ${date}`).digest('base64')
    const authorization = `Signature keyId="${keyId}",algorithm="hmac-sha256",signature="${encodeURIComponent(signature)}"`
    return { url: 'http://gw.example/x/1', headers: { date, authorization } }
  }
  const differences = await runCalls(definitions, { 'http://shop:80': 'shop' }, [
    { send: signed('active', 'secret'), target: { headers: {} } },
    { send: signed('active', 'guess'), target: 'none' },
    { send: signed('inactive', 'secret'), target: 'none' },
  ])
  expect(differences).toEqual([])
})

test('event handlers with one address become one Webhook', () => {
  const url = 'https://alarm.example/hook'
  const hook = [{ handler_name: 'eh_web_hook_handler', handler_meta: { target_path: url } }]
  const events = { AuthFailure: hook, QuotaExceeded: hook }
  const text = JSON.stringify({ name: 'Shop', api_id: '1', proxy, event_handlers: { events } })
  expect(importText(importTyk, text).filter(({ kind }) => kind === 'Webhook')).toMatchObject([
    { spec: { url, events: ['auth-failed', 'over-quota'], apis: ['shop'] } },
  ])
})

test('conditions on the claims of tokens carry over', () => {
  const scheme = {
    enabled: true,
    source: 'https://login.example/keys',
    defaultPolicies: ['all'],
    allowedIssuers: ['https://login.example'],
    allowedAudiences: ['shop'],
    allowedSubjects: ['ada'],
  }
  const [api] = importFiles({
    'apps/shop.json': {
      components: { securitySchemes: { token: { type: 'http', scheme: 'bearer' } } },
      'x-tyk-api-gateway': {
        info: { id: 'shop' },
        upstream: { url: proxy.target_url },
        server: { authentication: { enabled: true, securitySchemes: { token: scheme } } },
      },
    },
    'policies.json': { all: { access_rights: { shop: {} } } },
  })
  const jwt = { issuers: scheme.allowedIssuers, audiences: ['shop'], claims: { sub: ['ada'] } }
  expect(api?.spec).toMatchObject({ plugins: { jwt } })
})

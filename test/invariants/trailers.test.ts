// Goal: trailers cannot contain the credentials and identity headers of any authentication plugin.
import { expect, test } from 'vitest'
import type { ApiSpec } from '#shared/definitions/api.ts'
import { consumer, withKey } from '../gateway/support/plugin-bench.ts'
import { benchTo, send, HARMLESS, WAYS } from '../gateway/support/trailer-bench.ts'

test.for(WAYS)(
  'from %s to %s credentials and names of the plugins do not pass, whatever the target gets in the head',
  async ([from, to]) => {
    const plugins: ApiSpec['plugins'] = {
      'key-auth': { header: 'X-Shop-Key', keep: true },
      jwt: { keys: [{ jwks: 'http://127.0.0.1:1/' }], header: 'X-Token' },
      mtls: { proxies: { networks: ['10.0.0.0/8'], header: 'X-Certificate' } },
      hmac: {},
      authentication: { headers: { consumer: 'X-Who', labels: { team: 'X-Team' } } },
    }
    const bench = await benchTo(to, { plugins }, consumer('ada', withKey('k-ada')))
    const trailers = {
      'x-shop-key': 'other',
      'x-token': 'e30.e30.',
      'x-certificate': 'MII',
      signature: 'a=:YQ==:',
      'signature-input': 'a=()',
      'x-who': 'bob',
      'x-consumer-name': 'bob',
      'x-team': 'admins',
    }
    const head = { 'x-shop-key': 'k-ada' }
    expect(await send(bench, from, { ...trailers, ...HARMLESS }, head)).toBe(200)
    expect(Object.keys(bench.came[0] ?? {}).toSorted()).toEqual(Object.keys(HARMLESS).toSorted())
  },
)

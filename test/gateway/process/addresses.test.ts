import { expect, test } from 'vitest'
import { readFlags } from '#cli/start/option-values.ts'
import { readGatewayOptions } from '#gateway/process/options.ts'
import { parseHostPort } from '#shared/process/options.ts'

const read = (options: object) =>
  readGatewayOptions({ controlUrls: ['127.0.0.1:7400'], ...options })

test(':PORT listens on all interfaces, but is not an address to connect to', () => {
  const all = { host: '0.0.0.0', port: 8080 }
  const mesh = { inbound: ':8080', outbound: ':4140' }
  expect(read({ http: ':8080', https: ':8080', status: ':8080', mesh })).toMatchObject({
    http: all,
    https: all,
    status: all,
    mesh: { inbound: all, outbound: { host: '127.0.0.1', port: 4140 } },
  })
  const table = { api: { type: 'address', default: '127.0.0.1:7400', description: '' } } as const
  expect(readFlags(table, { api: ':8080' })).toEqual({ api: all })
  expect(parseHostPort(':8080')).toBeNull()
})

test.each([
  ['3000', 'http://127.0.0.1:3000', 'tcp://127.0.0.1:3000'],
  [':80', 'http://127.0.0.1', 'tcp://127.0.0.1:80'],
  ['https://[::1]', 'https://[::1]', 'tcp://[::1]:443'],
])('--app %s is the URL %s, and is checked at %s', (given, app, readyCheck) => {
  expect(read({ app: given })).toMatchObject({ app, readyCheck })
})

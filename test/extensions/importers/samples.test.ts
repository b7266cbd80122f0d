import { resolve } from 'node:path'
import { beforeEach, describe, expect, test } from 'vitest'
import { temporaryFolder } from '../../kit/folders.ts'
import { runRequests } from './support/run-requests.ts'
import { runSample } from './support/run-sample.ts'
import { findSamples, type RequestFile } from './support/sample.ts'

const ROOT = resolve(import.meta.dirname, '../../..')
const FIELD = process.env['FIELD_SAMPLES']
const FOLDERS = ['test/extensions/importers/samples', ...(FIELD === undefined ? [] : [FIELD])]

let folder: string

beforeEach(() => {
  folder = temporaryFolder()
})

describe.each(FOLDERS)('samples in %s', (path) => {
  const samples = findSamples(resolve(ROOT, path))
  test('the folder contains samples', () => {
    expect(samples).not.toEqual([])
  })
  for (const sample of samples) {
    test(`${sample.source}/${sample.name}`, async () => {
      expect(await runSample(sample, folder)).toBe('')
    })
  }
})

describe('the runner', () => {
  const yaml = `
kind: Api
name: shop
spec:
  routes: [{ path: /shop, rewrite: { prefix: /v1 } }]
  upstream: { targets: [{ url: 'https://shop.internal' }], hostHeader: target }
`
  const sample = {
    targets: { 'https://shop.internal': 'shop' },
    documents: { 'https://shop.internal/v1/keys': '{"keys":[]}' },
  }
  const usual = {
    send: { method: 'GET', url: 'https://api.example/shop/7', headers: {}, body: '' },
    reply: { status: 200, headers: {}, body: 'ok' },
    response: { headers: {} },
  } satisfies RequestFile['requests'][number]

  test('the gateway reaches stand-ins by the original addresses', async () => {
    const location = 'https://shop.internal/v1/8'
    const differences = await runRequests(
      yaml,
      {
        ...sample,
        requests: [
          {
            ...usual,
            send: { ...usual.send, method: 'POST', body: 'x', from: '198.51.100.7' },
            reply: { status: 201, headers: { location }, body: 'created' },
            target: {
              name: 'shop',
              method: 'POST',
              url: '/v1/7',
              headers: {
                host: 'shop.internal',
                'x-real-ip': '198.51.100.7',
                'x-forwarded-proto': 'https',
                cookie: null,
              },
              body: 'x',
            },
            response: {
              status: 201,
              headers: { location: 'https://api.example/shop/8' },
              body: 'created',
            },
          },
          {
            ...usual,
            send: { ...usual.send, url: 'http://api.example/shop/keys' },
            target: 'none',
            response: { headers: { 'content-type': 'application/json' }, body: '{"keys":[]}' },
          },
        ],
      },
      folder,
    )
    expect(differences).toEqual([])
  })

  test('it names each difference with the number of its request', async () => {
    const differences = await runRequests(
      yaml,
      {
        ...sample,
        requests: [
          { ...usual, target: 'none', response: { status: 404, headers: { 'x-a': 'b' } } },
          { ...usual, target: { name: 'bank', headers: {} }, why: 'money' },
          { ...usual, target: { url: '/7', headers: { host: null } } },
        ],
      },
      folder,
    )
    const send = 'GET https://api.example/shop/7'
    expect(differences).toEqual([
      { request: 0, send, what: 'target', expected: 'none', seen: 'shop' },
      { request: 0, send, what: 'status', expected: 404, seen: 200 },
      { request: 0, send, what: 'x-a of the response', expected: 'b', seen: null },
      { request: 1, send, what: 'target', expected: 'bank', seen: 'shop', why: 'money' },
      { request: 2, send, what: 'url of the target', expected: '/7', seen: '/v1/7' },
      { request: 2, send, what: 'host of the target', expected: null, seen: 'shop.internal' },
    ])
  })
})

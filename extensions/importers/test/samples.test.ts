// @module-tag slow
import { resolve } from 'node:path'
import { describe, expect, test } from 'vitest'
import { runRequests } from './support/run-requests.ts'
import { runSample } from './support/run-sample.ts'
import { findSamples } from './support/sample.ts'

const ROOT = resolve(import.meta.dirname, '../../..')
const FIELD = process.env['FIELD_SAMPLES']
const FOLDERS = ['extensions/importers/test/samples', ...(FIELD === undefined ? [] : [FIELD])]

describe.each(FOLDERS)('samples in %s', (path) => {
  const samples = findSamples(resolve(ROOT, path))
  test('the folder contains samples', () => {
    expect(samples).not.toEqual([])
  })
  for (const sample of samples) {
    test(`${sample.source}/${sample.name}`, async () => {
      expect(await runSample(sample)).toBe('')
    })
  }
})

test('a sample fails with the number of each request that differs', async () => {
  const yaml = `{ kind: Api, name: shop, spec: { routes: [{ path: /shop }], upstream: 'https://shop.internal' } }`
  const send = { url: 'https://api.example/shop/7' }
  const differences = await runRequests(yaml, {
    targets: { 'https://shop.internal': 'shop' },
    requests: [
      { send, target: { name: 'shop' }, response: { status: 200, originalStatus: 201 } },
      { send, target: { name: 'bank' }, why: 'money' },
    ],
  })
  expect(differences).toEqual([
    {
      request: 1,
      send: `GET ${send.url}`,
      path: 'target.name',
      expected: 'bank',
      actual: 'shop',
      why: 'money',
    },
  ])
})

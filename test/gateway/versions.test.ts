// Goal: caches between clients and the gateway never mistake one version of an API for another. RFC 9110 12.5.5.
import '../kit/test-plugins.ts'
import { expect, test } from 'vitest'
import { api } from './support/definitions.ts'
import { startImpatientWorker } from './support/one-worker.ts'
import { startTarget } from './support/target.ts'

test('responses of versioned APIs add the version header to the Vary of the target', async () => {
  const target = await startTarget((_request, response) => {
    response.setHeader('Vary', 'Accept').end()
  })
  const upstream = { targets: [{ url: target.url }] }
  const worker = await startImpatientWorker(
    {},
    api('one', '/', upstream, { version: { header: 'X-Version', value: '1', default: true } }),
    api('two', '/', upstream, {
      version: { header: 'X-Version', value: '2' },
      plugins: { 'test-key': {} },
    }),
    api('asked', '/', upstream, { hosts: ['127.0.0.1'], version: { query: 'v', value: '3' } }),
  )
  const varyOf = async (version: string, query = ''): Promise<string | null> => {
    const response = await fetch(worker.url + query, { headers: { 'X-Version': version } })
    return response.headers.get('vary')
  }
  expect(await varyOf('1')).toBe('Accept, X-Version')
  expect(await varyOf('2')).toBe('Accept, X-Version')
  expect(await varyOf('2', '/?v=3')).toBe('Accept')
  await worker.stop()
  await target.close()
})

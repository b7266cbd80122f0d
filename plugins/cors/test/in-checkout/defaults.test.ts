import { expect, test } from 'vitest'
import { benchOf } from '#test/gateway/support/plugin-bench.ts'

test('in Defaults, it lets a page read the 404 of a request that matches no route', async () => {
  const plugins = {
    cors: { origins: ['https://page.example'] },
    headers: { response: { set: { 'X-Frame-Options': 'DENY' } } },
  }
  const bench = await benchOf({ hosts: ['other.example'] }, {}, [
    { kind: 'Defaults', name: 'default', spec: { plugins } },
  ])
  const { status, head } = await bench.get('Origin: https://page.example')
  expect(status).toBe(404)
  expect(head).toContain('X-Frame-Options: DENY')
  expect(head).toContain('Access-Control-Allow-Origin: https://page.example')
})

// Goal: a script harms only its own requests, whatever it does. Method: real workers with hostile scripts.
// @module-tag slow
import { expect, test } from 'vitest'
import { testGateway, testPlugin } from 'raftway/testing'
import script from '../plugin.ts'
import { shareEngine } from './shared-engine.ts'

await shareEngine()

test('nothing that one call leaves behind is there for the next', async () => {
  const source = `
    const kept = []
    var open = 'new'
    function request(request) {
      const seen = [kept.length, open, typeof left, [].left, {}.left, Math.left, hmac.left, fetch.name, request.state.left]
      kept.push(request.headers.get('X-Secret'))
      open = globalThis.left = Math.left = hmac.left = Array.prototype.left = Object.prototype.left = kept[0]
      globalThis.fetch = function left() {}
      request.state.left = open
      return { body: seen }
    }`
  await using gateway = await testPlugin(script, { source })
  const bodies: string[] = []
  for (const who of ['ada', 'bob', 'eve']) bodies.push((await gateway.get(`X-Secret: ${who}`)).body)
  expect(new Set(bodies).size).toBe(1)
  expect(bodies[0]).toMatch(/^\[0,"new","undefined",null,null,null,null,"[^"]*",null\]$/)
})

/** Results that would be expensive for the gateway, or that it cannot read. */
const RESULTS = {
  'too many headers': 'for (let at = 0; at < 1e4; at++) request.headers.append("X-" + at, "1")',
  'a long header': 'request.headers.set("X-Long", "a".repeat(1e6))',
  'a large body': 'return { body: "a".repeat(2e6) }',
  'no JSON': 'Object.prototype.toJSON = () => undefined',
  'other JSON': 'Object.prototype.toJSON = () => "x"',
  'lists that are none': 'Array.prototype.toJSON = () => ({ length: 1 })',
  'a Secret by another name': 'secret(new Uint8Array(8e6))',
  'a response within a response':
    'return { status: 200, headers: { "X-A": "1\\r\\n\\r\\nHTTP/1.1 200 OK" }, body: 5n }',
}

test('a result that the gateway cannot use fails, and the thread keeps running', async () => {
  const routes = Object.values(RESULTS).map((code, at) => ({
    path: `/${at}/`,
    plugins: { script: { source: `function request(request) { ${code} }` } },
  }))
  await using gateway = await testGateway({ api: { routes } })
  for (const [at, name] of Object.keys(RESULTS).entries()) {
    const { code } = await gateway.send(`GET /${at}/ HTTP/1.1\r\n`)
    expect([name, code]).toEqual([name, 'SCRIPT_FAILED'])
  }
  expect(JSON.stringify(gateway.warnings)).not.toContain('thread')
  expect(gateway.target.requests).toEqual([])
})

test('a script cannot flood the log, nor make others wait behind it', async () => {
  const flood = 'function request() { for (;;) console.log("a".repeat(1e5)) }'
  const other = 'function request() { return { body: "fine" } }'
  const routes = [
    { path: '/flood', plugins: { script: { source: flood } } },
    { path: '/other', plugins: { script: { source: other } } },
  ]
  await using gateway = await testGateway({ api: { routes } })
  const floods = Array.from({ length: 20 }, () => gateway.send('GET /flood HTTP/1.1\r\n'))
  const others: string[] = []
  for (let at = 0; at < 5; at++) others.push((await gateway.send('GET /other HTTP/1.1\r\n')).body)
  expect(new Set(others)).toEqual(new Set(['fine']))
  const codes = (await Promise.all(floods)).map(({ code }) => code)
  expect(new Set(codes)).toEqual(new Set(['SCRIPT_FAILED']))
  const { logs } = gateway
  expect(JSON.stringify(logs).length).toBeLessThan(20 * 10 * 2_100)
})

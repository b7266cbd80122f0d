// @module-tag slow
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { startTarget } from '#test/gateway/support/target.ts'
import { raftway, type Ran } from '#test/cli/terminal.ts'
import { temporaryFolder } from '#test/kit/folders.ts'
import { shareEngine } from './shared-engine.ts'

await shareEngine()

const cwd = temporaryFolder()

async function tried(source: string, args: readonly string[] = []): Promise<Ran> {
  await writeFile(join(cwd, 'edit.js'), source)
  return raftway(['test', 'script', 'edit.js', ...args], { cwd })
}

test('shows what a script changes in a request, without the value of a Secret', async () => {
  const { exit, out } = await tried(
    `function requestHead(request) {
      console.log('for', request.consumer.name)
      request.headers.set('X-Key', secret('key'))
      request.headers.delete('X-Debug')
      request.path = '/v2' + request.path
    }`,
    ['--request', 'GET /orders?page=2', '--consumer', 'ada', '--secret', 'key=s3cret'],
  )
  expect(exit).toBe(0)
  const shown = out.replace(/[0-9.]+ ms/, 'N ms')
  expect(shown).toBe(
    'requestHead (N ms)\n  path: /v2/orders\n  = X-Key: {{secret.key}}\n  - X-Debug\nlog\n  for ada\n',
  )
})

test('runs the functions of bodies and responses, with an Upstream to fetch from', async () => {
  const target = await startTarget((_request, response) => void response.end('from afar'))
  try {
    const { exit, out } = await tried(
      `async function requestBody(request) {
        request.body += await (await fetch('http://login/token')).text()
      }
      function responseBody(response) { response.body = response.status + response.body }`,
      [`--upstream=login=${target.url}`, '--body=text ', '--response=404', '--response-body= gone'],
    )
    expect(exit).toBe(0)
    expect(out).toContain('  body: text from afar\n')
    expect(out).toContain('  body: 404 gone\n')
  } finally {
    await target.close()
  }
})

test('a script that fails is exit 8, with line and reason', async () => {
  const { exit, out } = await tried('function request() {\n  null.x\n}')
  expect(exit).toBe(8)
  expect(out).toContain("failed: TypeError: cannot read property 'x' of null (line 2, column ")
  expect((await tried('x(')).exit).toBe(8)
  expect((await tried('x', ['--request', 'nonsense'])).exit).toBe(2)
  const fetched = await tried("async function request() { await fetch('http://login/') }")
  expect(fetched.out).toContain('--upstream login=')
})

test('gives the result as JSON', async () => {
  const { out } = await tried('function request() { return { status: 403 } }', ['-o', 'json'])
  expect(JSON.parse(out)).toMatchObject({ steps: [{ reply: { status: 403 }, fault: null }] })
})

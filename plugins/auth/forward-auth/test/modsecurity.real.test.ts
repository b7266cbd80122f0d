// Goal: the guide's firewall works as written, and refuses exactly the valid requests that the guide lists.
import { request } from 'undici'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { readPage } from '#test/pages.ts'
import { PageRunner } from '#test/processes/page-runner.ts'
import { needs } from '#test/skips/needs.ts'

const PAGE = 'docs/guides/firewall.md'
const ROWS = Array.from(
  readPage(PAGE).matchAll(/^\| .* \| `(.*)` \| (\d{6}) \|$/gm),
  ([, example = '', rule = '']) => ({ example, rule }),
)

describe('ModSecurity', needs('nginx', 'modsecurity', 'modsecurity-crs'), () => {
  let runner: PageRunner

  beforeAll(async () => {
    runner = new PageRunner()
    await runner.ready()
    await runner.follow(PAGE, 'firewall')
  })
  afterAll(async () => {
    await runner.close()
    process.kill(Number(await runner.read('firewall.pid')), 'SIGTERM')
  })

  /** `example` is a request line, a header or a JSON body. */
  async function send(example: string): Promise<number> {
    const [, method = 'POST', path = '/notes'] = /^([A-Z]+) (\/.*)/.exec(example) ?? []
    const [, name = 'accept', value = '*/*'] = /^([\w-]+): (.*)/.exec(example) ?? []
    const response = await request(runner.withPorts('http://127.0.0.1:8080') + path, {
      method,
      headers: {
        host: 'guarded.example.com',
        'user-agent': 'test',
        'content-type': 'application/json',
        [name.toLowerCase()]: value,
      },
      body: method === 'GET' ? null : example.startsWith('{') ? example : '{}',
    })
    await response.body.dump()
    // PERMISSION_DENIED, for a client of gRPC-Web.
    return response.headers['grpc-status'] === '7' ? 403 : response.statusCode
  }

  test('the guide has its table', () => {
    expect(ROWS).toHaveLength(14)
  })

  test.each(ROWS)('rule $rule refuses $example', async ({ example, rule }) => {
    const before = (await runner.read('firewall.log')).length
    expect(await send(example)).toBe(403)
    expect((await runner.read('firewall.log')).slice(before)).toContain(`[id "${rule}"]`)
  })

  test.each([
    ['GET /users/ann@example.org?page=2', 200],
    ['DELETE /notes/7', 200],
    ['GET /notes?a=firewall-test', 403],
    [JSON.stringify({ list: Array.from({ length: 1_000 }, () => 1) }), 400],
    [JSON.stringify({ text: 'x'.repeat(131_072) }), 413],
  ])('request %# gets its status', async (example, status) => {
    expect(await send(example)).toBe(status)
  })
})

// @module-tag slow
/**
 * Goal: clients authenticate by signatures of RFC 9421 and draft-cavage. Signed parts cannot be changed, replayed or
 * sent late, and no target gets a complete body that differs from the signed one. Method: the test creates signatures
 * by hand, with the signature bases of both documents.
 */
import { createHash, createHmac, randomBytes } from 'node:crypto'
import { afterEach, describe, expect, test } from 'vitest'
import {
  api,
  consumer,
  formatRequest,
  START_MS,
  stopAll,
  targets,
  testPlugin,
  type TestGateway,
} from 'raftway/testing'
import plugin from '../plugin.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { readSealKeys, sealSecret } from '#shared/definitions/secrets/seal.ts'
import type { HmacOptions } from '../options.ts'
import { startTarget } from '#test/gateway/support/target.ts'

afterEach(stopAll)

const closing: (() => Promise<void>)[] = []

afterEach(async () => {
  for (const close of closing.splice(0)) await close()
})

const SECRET = 'a secret that never travels'
const NOW = START_MS / 1_000

const ada: DefinitionInput = consumer('ada', {
  credentials: { hmac: [{ keyId: 'ada-1', secret: SECRET }] },
})

async function start(hmac: HmacOptions = {}): Promise<TestGateway> {
  return testPlugin(plugin, hmac, { definitions: [ada] })
}

function mac(text: string, hash = 'sha256', secret = SECRET): string {
  return createHmac(hash, secret).update(text).digest('base64')
}

/** The RFC 9421 fields for `lines`, the signature base without its last line. */
function signed(
  lines: readonly string[],
  parameters = `;created=${NOW};keyid="ada-1"`,
  hash = 'sha256',
): string[] {
  const names = lines.map((line) => /^("[^"]*"[^:]*): /.exec(line)?.[1] ?? '')
  const input = `(${names.join(' ')})${parameters}`
  const base = [...lines, `"@signature-params": ${input}`].join('\n')
  return [`Signature-Input: sig1=${input}`, `Signature: sig1=:${mac(base, hash)}:`]
}

const GET = ['"@method": GET', '"@path": /']

describe('RFC 9421', () => {
  test("a valid signature passes, and the target gets the Consumer's name", async () => {
    const gateway = await start()
    expect((await gateway.get(...signed(GET), 'X-Other: 1')).status).toBe(200)
    expect(formatRequest(gateway.target.requests[0])).toBe(`GET / HTTP/1.1
Host: shop.example
X-Other: 1
X-Forwarded-For: 127.0.0.1
X-Real-IP: 127.0.0.1
X-Forwarded-Proto: http
X-Forwarded-Host: shop.example
X-Forwarded-Port: *
X-Request-Id: *
Via: 1.1 raftway
X-Consumer-Name: ada
X-Consumer-Credential: ada-1

`)
  })

  test('every supported component is covered as in RFC 9421', async () => {
    const gateway = await start()
    const lines = [
      '"@method": PUT',
      '"@authority": shop.example',
      '"@scheme": http',
      '"@target-uri": http://shop.example/a%20b?x=1&y=a+b%2Fc%7E',
      '"@request-target": /a%20b?x=1&y=a+b%2Fc%7E',
      '"@path": /a%20b',
      '"@query": ?x=1&y=a+b%2Fc%7E',
      '"@query-param";name="y": a%20b%2Fc%7E',
      '"x-two": one, two',
      '"x-empty": ',
    ]
    const fields = ['X-Two: one', 'X-Two:  two ', 'X-Empty:', ...signed(lines)]
    const head = ['PUT /a%20b?x=1&y=a+b%2Fc%7E HTTP/1.1', 'Content-Length: 0', ...fields]
    const answer = await gateway.send(head.map((line) => `${line}\r\n`).join(''))
    expect([answer.status, answer.body]).toEqual([200, 'ok'])
  })

  test.each([
    ['hmac-sha256', 'sha256'],
    ['hmac-sha384', 'sha384'],
    ['hmac-sha512', 'sha512'],
  ])('%s is known, unless the options say otherwise', async (algorithm, hash) => {
    const fields = signed(GET, `;created=${NOW};keyid="ada-1";alg="${algorithm}"`, hash)
    expect((await (await start()).get(...fields)).status).toBe(200)
    const strict = await start({ algorithms: ['hmac-sha512'] })
    expect((await strict.get(...fields)).status).toBe(algorithm === 'hmac-sha512' ? 200 : 401)
  })

  test.each<[string, string[]]>([
    ['another secret', signed(GET).map((line) => line.replace(/=:.*:/, `=:${mac('x')}:`))],
    ['another path', signed(['"@method": GET', '"@path": /other'])],
    ['another key', signed(GET, `;created=${NOW};keyid="bob"`)],
    ['no key', signed(GET, `;created=${NOW}`)],
    ['no method', signed(['"@path": /'])],
    ['no time', signed(GET, ';keyid="ada-1"')],
    ['a time that is too late', signed(GET, `;created=${NOW + 61};keyid="ada-1"`)],
    ['a time that is too early', signed(GET, `;created=${NOW - 301};keyid="ada-1"`)],
    ['an end that has come', signed(GET, `;created=${NOW};expires=${NOW};keyid="ada-1"`)],
    ['an algorithm of other keys', signed(GET, `;created=${NOW};keyid="ada-1";alg="ed25519"`)],
    ['a component twice', signed([...GET, '"@path": /'])],
    ['a header that is not there', signed([...GET, '"x-none": '])],
    ['a component that is not known', signed([...GET, '"@status": 200'])],
    ['a form that is not read', signed([...GET, '"host";sf: shop.example'])],
    ['no signature', signed(GET).slice(0, 1)],
    ['an input that is malformed', ['Signature-Input: sig1=("@method"', 'Signature: sig1=:AAAA:']],
    [
      'a label without a signature',
      ['Signature-Input: sig2=();keyid="ada-1"', 'Signature: sig1=:AAAA:'],
    ],
  ])('with %s it is refused', async (_what, fields) => {
    const gateway = await start()
    const answer = await gateway.get(...fields)
    expect([answer.status, answer.code]).toEqual([401, 'CREDENTIALS_INVALID'])
    expect(answer.head).toContain('WWW-Authenticate: Signature')
    expect(gateway.target.requests).toEqual([])
  })

  test.each([
    [`;created=${NOW + 60};keyid="ada-1"`],
    [`;created=${NOW - 300};keyid="ada-1"`],
    [`;created=${NOW};expires=${NOW + 1};keyid="ada-1"`],
  ])('allowed clock skew: %s', async (parameters) => {
    expect((await (await start()).get(...signed(GET, parameters))).status).toBe(200)
  })

  test('of several signatures, the one with a known key counts', async () => {
    const [input = '', signature = ''] = signed(GET)
    const gateway = await start()
    const fields = [
      input.replace('Signature-Input: ', 'Signature-Input: proxy=("@path");keyid="who", '),
      signature.replace('Signature: ', 'Signature: proxy=:AAAA:, '),
    ]
    expect((await gateway.get(...fields)).status).toBe(200)
  })

  test('the query must be covered if there is one', async () => {
    const gateway = await start()
    const get = async (lines: string[]) => {
      const fields = signed(lines)
        .map((line) => `${line}\r\n`)
        .join('')
      return (await gateway.send(`GET /?a=1 HTTP/1.1\r\n${fields}`)).status
    }
    expect(await get(GET)).toBe(401)
    expect(await get([...GET, '"@query": ?a=1'])).toBe(200)
    expect(await get(['"@method": GET', '"@target-uri": http://shop.example/?a=1'])).toBe(200)
  })

  test('the options set what must be covered', async () => {
    const gateway = await start({ components: ['@method', '@authority', 'x-tenant'] })
    const tenant = ['"@method": GET', '"@authority": shop.example', '"x-tenant": t']
    expect((await gateway.get(...signed(tenant), 'X-Tenant: t')).status).toBe(200)
    const without = await gateway.get(...signed(tenant.slice(0, 2)), 'X-Tenant: t')
    expect(without.body).toContain('does not cover x-tenant')
  })

  test('a nonce is accepted once, for the lifetime of its signature', async () => {
    const gateway = await start()
    const fields = signed(GET, `;created=${NOW};keyid="ada-1";nonce="n1"`)
    expect((await gateway.get(...fields)).status).toBe(200)
    expect((await gateway.get(...fields)).body).toContain('nonce')
    gateway.nowMs = START_MS + 300_000
    expect((await gateway.get(...fields)).status).toBe(401)
    gateway.nowMs = START_MS + 301_000
    expect((await gateway.get(...fields)).body).toContain('too old')
    // An invalid signature does not use up a nonce.
    gateway.nowMs = START_MS
    const forged = signed(GET, `;created=${NOW};keyid="ada-1";nonce="n2"`)
    await gateway.get(forged[0] ?? '', 'Signature: sig1=:AAAA:')
    expect((await gateway.get(...forged)).status).toBe(200)
  })

  test.each([':AQID:', 'n1', '17'])(
    'a nonce is accepted once, if it is not a string: %s',
    async (nonce) => {
      const gateway = await start()
      const fields = signed(GET, `;created=${NOW};keyid="ada-1";nonce=${nonce}`)
      expect((await gateway.get(...fields)).status).toBe(200)
      expect((await gateway.get(...fields)).body).toContain('nonce')
    },
  )

  test('a nonce can be required', async () => {
    const gateway = await start({ nonce: 'required' })
    expect((await gateway.get(...signed(GET))).status).toBe(401)
    const fields = signed(GET, `;created=${NOW};keyid="ada-1";nonce="n"`)
    expect((await gateway.get(...fields)).status).toBe(200)
  })
})

describe('draft-cavage', () => {
  const DATE = new Date(START_MS).toUTCString()

  function old(covered: string, text: string, more = ''): string {
    return `Authorization: Signature keyId="ada-1",algorithm="hmac-sha256"${more},headers="${covered}",signature="${mac(text)}"`
  }

  test('a valid signature passes, and the target does not get it', async () => {
    const gateway = await start()
    const text = `(request-target): get /?a=1\nhost: shop.example\ndate: ${DATE}`
    const field = old('(request-target) host date', text)
    const answer = await gateway.send(`GET /?a=1 HTTP/1.1\r\nDate: ${DATE}\r\n${field}\r\n`)
    expect(answer.status).toBe(200)
    expect(gateway.target.requests[0]?.raw).not.toContain('Authorization')
    expect(gateway.target.requests[0]?.raw).toContain('X-Consumer-Name: ada\r\n')
  })

  test('(created) and (expires) count if they are signed', async () => {
    const gateway = await start()
    const get = async (created: number, expires: number) => {
      const text = `(request-target): get /\n(created): ${created}\n(expires): ${expires}`
      const more = `,created=${created},expires=${expires}`
      return (await gateway.get(old('(request-target) (created) (expires)', text, more))).status
    }
    expect(await get(NOW, NOW + 1)).toBe(200)
    expect(await get(NOW - 301, NOW + 1)).toBe(401)
    expect(await get(NOW, NOW)).toBe(401)
  })

  test('a configured header can replace Date', async () => {
    const text = `(request-target): get /\nx-aux-date: ${DATE}`
    const fields = [`X-Aux-Date: ${DATE}`, old('(request-target) x-aux-date', text)]
    expect((await (await start({ dateHeader: 'X-Aux-Date' })).get(...fields)).status).toBe(200)
    expect((await (await start()).get(...fields)).status).toBe(401)
  })

  test.each<[string, string[]]>([
    ['the date alone', [`Date: ${DATE}`, old('date', `date: ${DATE}`)]],
    [
      'a date that is not signed',
      [`Date: ${DATE}`, old('(request-target)', '(request-target): get /')],
    ],
    [
      'an old date',
      [
        `Date: ${new Date(START_MS - 301_000).toUTCString()}`,
        old(
          '(request-target) date',
          `(request-target): get /\ndate: ${new Date(START_MS - 301_000).toUTCString()}`,
        ),
      ],
    ],
    ['a parameter twice', [`Date: ${DATE}`, `${old('date', 'x')},keyId="b"`]],
    ['nothing', ['Authorization: Signature x']],
  ])('with %s it is refused', async (_what, fields) => {
    expect((await (await start()).get(...fields)).code).toBe('CREDENTIALS_INVALID')
  })

  test('can be switched off', async () => {
    const gateway = await start({ forms: ['rfc9421'] })
    const answer = await gateway.get(`Date: ${DATE}`, old('date', `date: ${DATE}`))
    expect(answer.code).toBe('CREDENTIALS_MISSING')
  })

  test('a signed Digest is compared with the body', async () => {
    const gateway = await start()
    const put = async (body: string, of = body) => {
      const digest = `SHA-256=${createHash('sha256').update(of).digest('base64')}`
      const text = `(request-target): put /\ndate: ${DATE}\ndigest: ${digest}`
      const head = [
        'PUT / HTTP/1.1',
        `Content-Length: ${body.length}`,
        `Date: ${DATE}`,
        `Digest: ${digest}`,
        old('(request-target) date digest', text),
      ]
      return (await gateway.send(head.map((line) => `${line}\r\n`).join(''), body)).status
    }
    expect(await put('hello')).toBe(200)
    expect(await put('hello', 'hellO')).toBe(401)
    expect(await put('')).toBe(200)
    expect(await put('', 'x')).toBe(401)
  })
})

describe('a body', () => {
  const PUT = ['"@method": PUT', '"@path": /']

  function contentDigest(of: string, algorithm = 'sha-256'): string {
    const hash = createHash(algorithm.replace('-', '')).update(of).digest('base64')
    return `${algorithm}=:${hash}:`
  }

  function headOf(
    body: string,
    digest: string,
    framing = `Content-Length: ${body.length}`,
  ): string {
    const fields = signed([...PUT, `"content-digest": ${digest}`])
    const lines = ['PUT / HTTP/1.1', framing, `Content-Digest: ${digest}`, ...fields]
    return lines.map((line) => `${line}\r\n`).join('')
  }

  /** A worker whose target returns the received request when complete, and the complete bodies. */
  async function startReading(): Promise<{
    readonly gateway: TestGateway
    readonly whole: string[]
  }> {
    const whole: string[] = []
    const target = await startTarget((request, response) => {
      let body = ''
      request.on('data', (piece: Buffer) => (body += piece.toString('latin1')))
      request.on('end', () => {
        whole.push(body)
        response.end('read')
      })
    })
    closing.push(() => target.close())
    const gateway = await start()
    gateway.apply(api('shop', '/', targets(target.url), { plugins: { hmac: {} } }))
    return { gateway, whole }
  }

  test('that matches its digest reaches the target byte for byte', async () => {
    const { gateway, whole } = await startReading()
    for (const algorithm of ['sha-256', 'sha-512']) {
      const answer = await gateway.send(headOf('hello', contentDigest('hello', algorithm)), 'hello')
      expect(answer.status).toBe(200)
    }
    const head = headOf('', contentDigest('hello world'), 'Transfer-Encoding: chunked')
    const chunked = await gateway.send(head, '5\r\nhello\r\n1\r\n \r\n5\r\nworld\r\n0\r\n\r\n')
    expect(chunked.status).toBe(200)
    const empty = headOf('', contentDigest(''), 'Transfer-Encoding: chunked')
    expect((await gateway.send(empty, '0\r\n\r\n')).status).toBe(200)
    expect(whole).toEqual(['hello', 'hello', 'hello world', ''])
  })

  test('that does not match is refused, and never reaches the target complete', async () => {
    const { gateway, whole } = await startReading()
    const large = 'x'.repeat(100_000)
    for (const [body, of] of [
      ['hellO', 'hello'],
      ['h', 'H'],
      [`${large}y`, large],
      [large, `${large}y`],
    ] as const) {
      const answer = await gateway.send(headOf(body, contentDigest(of)), body)
      expect([answer.status, answer.code]).toEqual([401, 'CREDENTIALS_INVALID'])
    }
    const head = headOf('', contentDigest('hello'), 'Transfer-Encoding: chunked')
    expect((await gateway.send(head, '5\r\nhellO\r\n0\r\n\r\n')).status).toBe(401)
    expect((await gateway.send(head, '0\r\n\r\n')).status).toBe(401)
    // Requests on other connections are served, so nothing is still in progress.
    expect((await gateway.send(headOf('hello', contentDigest('hello')), 'hello')).status).toBe(200)
    expect(whole).toEqual(['hello'])
  })

  test('must be signed if the options say so', async () => {
    const gateway = await start({ digest: 'required' })
    const fields = signed(PUT)
      .map((line) => `${line}\r\n`)
      .join('')
    const without = await gateway.send(`PUT / HTTP/1.1\r\nContent-Length: 1\r\n${fields}`, 'x')
    expect(without.body).toContain('the body is not signed')
    expect((await gateway.send(`PUT / HTTP/1.1\r\nContent-Length: 0\r\n${fields}`)).status).toBe(
      200,
    )
    expect((await gateway.send(headOf('x', contentDigest('x')), 'x')).status).toBe(200)
  })

  test('with an unreadable digest is refused', async () => {
    const gateway = await start()
    expect((await gateway.send(headOf('x', 'md5=:AAAA:'), 'x')).code).toBe('CREDENTIALS_INVALID')
  })
})

test('sealed secrets are decrypted; if that fails, no request passes', async () => {
  const read = readSealKeys(randomBytes(32).toString('hex'))
  if (!read.ok) throw new Error(read.message)
  const place = { kind: 'Consumer', name: 'ada', path: 'spec.credentials.hmac.0.secret' }
  const [key] = read.keys
  if (key === undefined) throw new Error('no key')
  const secret = { sealed: sealSecret(key, place, SECRET) }
  const sealed = consumer('ada', { credentials: { hmac: [{ keyId: 'ada-1', secret }] } })
  await using gateway = await testPlugin(
    plugin,
    {},
    { definitions: [sealed], options: { sealKeys: read.keys } },
  )
  expect((await gateway.get(...signed(GET))).status).toBe(200)
  await using without = await testPlugin(plugin, {}, { definitions: [sealed] })
  expect((await without.get(...signed(GET))).code).toBe('PLUGIN_UNUSABLE')
})

test('a deleted key is refused immediately', async () => {
  const gateway = await start()
  expect((await gateway.get(...signed(GET))).status).toBe(200)
  gateway.apply(consumer('ada', { credentials: { hmac: [{ keyId: 'ada-1', secret: 'new' }] } }))
  expect((await gateway.get(...signed(GET))).status).toBe(401)
  gateway.delete('Consumer', 'ada')
  expect((await gateway.get(...signed(GET))).status).toBe(401)
})

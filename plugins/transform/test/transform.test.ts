import { gunzipSync, gzipSync } from 'node:zlib'
import { expect, test } from 'vitest'
import { schema } from '../options.ts'
import { bodyBench, PROTOCOLS } from '#test/gateway/support/body-bench.ts'

const JSON_TYPE = { 'Content-Type': 'application/json' }
const XML_TYPE = { 'Content-Type': 'application/xml; charset=utf-8' }
const ORDERS =
  '<?xml version="1.0"?><s:orders xmlns:s="urn:x"><order id="7">Zoë &amp; Co</order></s:orders>'

test.each(PROTOCOLS)(
  'an XML response becomes JSON, with matching headers (%s)',
  async (protocol) => {
    const template =
      '{"orders": [{{range $i, $o := .orders.order}}{{if $i}}, {{end}}{"id": {{index $o "-id"}}, "for": "{{$o}}"}{{end}}]}'
    const bench = await bodyBench({ transform: { response: { template } } }, (response) => {
      const body = gzipSync(ORDERS)
      response.writeHead(200, {
        ...XML_TYPE,
        'Content-Encoding': 'gzip',
        'Content-Length': body.length,
        'Content-Digest': 'sha-256=:AAAA:',
        'Accept-Ranges': 'bytes',
        ETag: '"a"',
        'X-Other': 'stays',
      })
      response.end(body)
    })
    const { headers, body } = await bench.ask(protocol)
    expect(JSON.parse(body.toString())).toEqual({ orders: [{ id: '7', for: 'Zoë & Co' }] })
    expect(headers).toMatchObject({
      'content-type': 'application/json',
      'content-length': String(body.length),
      'x-other': 'stays',
    })
    for (const name of ['content-encoding', 'content-digest', 'accept-ranges', 'etag']) {
      expect(headers[name]).toBeUndefined()
    }
    const head = await bench.ask(protocol, { method: 'HEAD' })
    expect(head.headers['content-type']).toBe('application/json')
    expect(head.headers['content-length']).toBeUndefined()
  },
)

test.each(PROTOCOLS)('a JSON request becomes XML or a form (%s)', async (protocol) => {
  const asXml = {
    template:
      '<pet by="{{client.address}}"><name>{{.name}}</name>{{range .tags}}<tag>{{.}}</tag>{{end}}</pet>',
    contentType: 'application/xml',
  }
  const asForm = {
    template: 'name={{.name}}&id={{.id}}',
    contentType: 'application/x-www-form-urlencoded',
  }
  for (const [options, wanted] of [
    [asXml, '<pet by="127.0.0.1"><name>a&lt;b&amp;</name><tag>1</tag><tag>ü</tag></pet>'],
    [asForm, 'name=a%3Cb%26&id=9007199254740993'],
  ] as const) {
    const bench = await bodyBench({ transform: { request: options } }, (response) => response.end())
    const body = '{"name": "a<b&", "tags": [1, "ü"], "id": 9007199254740993}'
    const { status } = await bench.ask(protocol, {
      method: 'POST',
      headers: { ...JSON_TYPE, 'content-length': Buffer.byteLength(body) },
      body: Buffer.from(body),
    })
    expect(status).toBe(200)
    expect(bench.bodies).toEqual([wanted])
    expect(bench.requests[0]?.headers).toMatchObject({
      'content-type': options.contentType,
      'content-length': String(Buffer.byteLength(wanted)),
    })
  }
})

test('a form becomes JSON; a field that occurs once is a list of one', async () => {
  const template = '{"a": "{{.a}}", "b": [{{range $i, $b := .b}}{{if $i}},{{end}}{{$b}}{{end}}]}'
  const bench = await bodyBench({ transform: { request: { template } } }, (response) =>
    response.end(),
  )
  const headers = { 'content-type': 'application/x-www-form-urlencoded' }
  for (const body of ['a=1+2&b=%22', 'a=1+2&b=3&b=4']) {
    await bench.ask('HTTP/1.1', { method: 'POST', headers, body })
  }
  expect(bench.bodies).toEqual([
    String.raw`{"a": "1 2", "b": ["\""]}`,
    '{"a": "1 2", "b": ["3","4"]}',
  ])
})

const CONSTANT = { response: { template: '{"new": true}' }, request: { template: '{"new": true}' } }

test.each([
  ['an error of the target', 502, { 'Content-Type': 'text/html' }, '<h1>502</h1>'],
  ['an error in JSON', 404, JSON_TYPE, '{"error": 1}'],
  ['another type', 200, { 'Content-Type': 'text/plain' }, 'plain'],
  ['no type', 200, {}, 'plain'],
  ['a coding that is not known', 200, { ...JSON_TYPE, 'Content-Encoding': 'lzma' }, 'packed'],
])('a response with %s passes unchanged', async (_what, status, headers, text) => {
  const bench = await bodyBench({ transform: CONSTANT }, (response) => {
    response.writeHead(status, { ...headers, ETag: '"a"' }).end(text)
  })
  for (const protocol of PROTOCOLS) {
    const answer = await bench.ask(protocol)
    expect(answer.status).toBe(status)
    expect(answer.headers['etag']).toBe('"a"')
    expect(answer.body.toString()).toBe(text)
  }
})

test.each([
  ['application/vnd.google-earth.kml+xml', '1'],
  ['application/xhtml+xml', '<a>1</a>'],
  ['image/svg+xml', '<a>1</a>'],
])('%s is XML for data, or a page or picture', async (type, text) => {
  const options = { template: '{{.a}}', contentType: 'text/plain' }
  const bench = await bodyBench({ transform: { response: options } }, (response) => {
    response.writeHead(200, { 'Content-Type': type }).end('<a>1</a>')
  })
  expect((await bench.ask('HTTP/1.1')).body.toString()).toBe(text)
})

test('a request with another type passes unchanged, and one without a body has none', async () => {
  const bench = await bodyBench({ transform: CONSTANT }, (response) => response.end())
  const headers = { 'content-type': 'text/plain' }
  await bench.ask('HTTP/1.1', { method: 'POST', headers, body: 'plain' })
  await bench.ask('HTTP/1.1')
  expect(bench.bodies).toEqual(['plain', ''])
  expect(bench.requests[0]?.headers['content-type']).toBe('text/plain')
})

test.each([
  ['JSON', 'application/json', '{"a"', 'is not well-formed JSON'],
  ['XML', 'text/xml', '<a><b></a>', 'b'],
  ['an unknown entity', 'text/xml', '<a>&b;</a>', 'entity'],
  [
    'entities that grow',
    'text/xml',
    '<!DOCTYPE a [<!ENTITY b "cccc"><!ENTITY d "&b;&b;&b;">]><a>&d;&d;</a>',
    'has a document type',
  ],
  ['no UTF-8', 'application/json', Buffer.from([0x22, 0xff, 0x22]), 'is not UTF-8'],
])('a request with %s that cannot be read is refused', async (_what, type, body, reason) => {
  const bench = await bodyBench({ transform: CONSTANT }, (response) => response.end())
  const answer = await bench.ask('HTTP/1.1', {
    method: 'POST',
    headers: { 'content-type': type },
    body,
  })
  expect(answer.status).toBe(400)
  expect(answer.body.toString()).toContain('REQUEST_INVALID')
  expect(answer.body.toString()).toContain(reason)
  expect(bench.bodies).toEqual([])
})

test.each([
  ['deep XML', 'text/xml', '<a>'.repeat(1_000), 'TRANSFORMED_DEPTH_MAX'],
  ['much XML', 'text/xml', `<a>${'<b/>'.repeat(160_000)}</a>`, 'Raise bodyBytesMax'],
  ['many fields', 'application/x-www-form-urlencoded', 'a&'.repeat(160_000), 'Raise bodyBytesMax'],
  ['deep JSON', 'application/json', '['.repeat(100_000), 'levels'],
])('a request with %s exceeds a limit', async (_what, type, body, reason) => {
  const bench = await bodyBench({ transform: CONSTANT }, (response) => response.end())
  const headers = { 'content-type': type }
  const answer = await bench.ask('HTTP/1.1', { method: 'POST', headers, body })
  expect(answer.status).toBe(413)
  expect(answer.body.toString()).toContain(reason)
  expect(bench.bodies).toEqual([])
})

test('compressed requests are read, within the same limit', async () => {
  const bench = await bodyBench({ transform: { request: { template: '{{.a}}' } } }, (response) =>
    response.end(),
  )
  const headers = { ...JSON_TYPE, 'content-encoding': 'gzip' }
  await bench.ask('HTTP/1.1', { method: 'POST', headers, body: gzipSync('{"a": 1}') })
  expect(bench.bodies).toEqual(['1'])
  expect(bench.requests[0]?.headers['content-encoding']).toBeUndefined()
  const bomb = gzipSync(`"${' '.repeat(20_000_000)}"`)
  expect((await bench.ask('HTTP/1.1', { method: 'POST', headers, body: bomb })).status).toBe(413)
})

test('an unreadable response is 502, and the reason is logged', async () => {
  const bench = await bodyBench({ transform: CONSTANT }, (response) => {
    response.writeHead(200, JSON_TYPE).end('{"a"')
  })
  for (const protocol of PROTOCOLS) {
    const { status, body } = await bench.ask(protocol)
    expect(status).toBe(502)
    expect(body.toString()).toContain('TRANSFORM_FAILED')
  }
  // Access records have what the client got, not what the target sent.
  await expect.poll(() => bench.worker.records).toHaveLength(2)
  for (const line of bench.worker.records)
    expect(JSON.parse(line)).toMatchObject({ status: 502, code: 'TRANSFORM_FAILED' })
  expect(bench.worker.warnings[0]).toMatchObject({
    api: 'shop',
    reason: 'it is not well-formed JSON',
  })
})

test('texts in other charsets are read', async () => {
  const bench = await bodyBench(
    { transform: { response: { template: '{{.a}}', contentType: 'text/plain' } } },
    (response, { url }) => {
      const isDeclared = url === '/declared'
      const type = isDeclared ? 'text/xml' : 'text/xml; charset=iso-8859-1'
      const start = isDeclared ? '<?xml version="1.0" encoding="ISO-8859-1"?>' : ''
      response.writeHead(200, { 'Content-Type': type })
      response.end(Buffer.from(`${start}<a>Zoë</a>`, 'latin1'))
    },
  )
  expect((await bench.ask('HTTP/1.1', { path: '/declared' })).body.toString()).toBe('Zoë')
  expect((await bench.ask('HTTP/1.1')).body.toString()).toBe('Zoë')
})

test('ranges are not requested, and the new body is compressed', async () => {
  const template = `"${'long '.repeat(500)}"`
  const bench = await bodyBench(
    { transform: { response: { template } }, compress: {} },
    (response) => {
      response.writeHead(200, JSON_TYPE).end('{}')
    },
  )
  const headers = { 'accept-encoding': 'gzip', range: 'bytes=0-1' }
  const answer = await bench.ask('HTTP/1.1', { headers })
  expect(gunzipSync(answer.body).toString()).toBe(template)
  expect(bench.requests[0]?.headers).toMatchObject({ 'accept-encoding': 'identity' })
  expect(bench.requests[0]?.headers['range']).toBeUndefined()
})

test('a wrong template is refused with the definition', () => {
  const parsed = schema.safeParse({ response: { template: '{{if .a}}' } })
  expect(parsed.error?.issues[0]).toMatchObject({
    path: ['response', 'template'],
    message: 'has a block without {{end}} (line 1)',
  })
})

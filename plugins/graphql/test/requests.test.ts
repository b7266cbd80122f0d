// @module-tag slow
import { once } from 'node:events'
import { connect } from 'node:http2'
import { hash } from 'node:crypto'
import type { ServerResponse } from 'node:http'
import { gzipSync } from 'node:zlib'
import { expect, onTestFinished, test } from 'vitest'
import { schema } from '../options.ts'
import { ErrorCounter } from '../response-errors.ts'
import { graphqlBench, hashed, JSON_TYPE, upload } from './support.ts'

const DENY = { deniedFields: ['Query.secret'] }
const BAD = 'GRAPHQL_BAD_REQUEST'
const FORBIDDEN = 'GRAPHQL_FORBIDDEN'
const NOT_LISTED = 'PERSISTED_QUERY_NOT_IN_LIST'
const A = '{"query":"{a}"}'
const UPLOAD = { query: 'mutation($file: Upload) { a(file: $file) }', variables: { file: null } }

function post(body: string, headers: Readonly<Record<string, string>> = {}): RequestInit {
  return { method: 'POST', headers: { ...JSON_TYPE, ...headers }, body }
}

function urlOf(parameters: Readonly<Record<string, string | object>>): string {
  const texts = Object.entries(parameters).map(([name, value]) => [
    name,
    typeof value === 'string' ? value : JSON.stringify(value),
  ])
  return `/?${new URLSearchParams(Object.fromEntries(texts)).toString()}`
}

test('each way to send a query is checked or refused', async () => {
  const bench = await graphqlBench({ ...DENY, uploadBytesMax: 2_000 })
  const twice = upload(UPLOAD)
  twice.body.append('operations', '{"query":"{secret}"}')
  const cases: readonly (readonly [path: string, init: RequestInit, outcome: string])[] = [
    ['/', {}, 'ok'],
    ['/?query={a}&variables=&theme=dark', {}, 'ok'],
    ['/?%71uery={secret}', {}, FORBIDDEN],
    ['/?query=mutation{a}', {}, BAD],
    ['/?query={a}&query={secret}', {}, BAD],
    ['/?Query={secret}', {}, BAD],
    ['/?query[]={secret}', {}, BAD],
    ['/?query={a}&variables[n]=5', {}, BAD],
    ['/?a=1;query={secret}', {}, BAD],
    ['/?query={a}%ff', {}, BAD],
    ['/?%3Fid=1', {}, BAD],
    ['/a&b', {}, BAD],
    [`/?${'a&'.repeat(70)}query={a}`, {}, BAD],
    ['/?documentId=1', {}, NOT_LISTED],
    ['/', post(A, { 'content-type': 'application/json; charset=UTF-8' }), 'ok'],
    ['/?operationName=A', post('{"query":"query A{a}","operationName":"A"}'), 'ok'],
    ['/?operationName=B', post('{"query":"query A{a} query B{secret}","operationName":"A"}'), BAD],
    ['/?query={secret}', post(A), BAD],
    ['/?query={secret}', { method: 'POST' }, BAD],
    ['/', post('{"query":"{secret}","query":"{a}"}'), BAD],
    ['/', post('{"query":"{a}","QUERY":"{secret}"}'), BAD],
    ['/', post('{"query":"{a}","variables":{"n":9,"n":1}}'), BAD],
    ['/', post('{"query":"{a}","variables":"{}"}'), 'ok'],
    ['/', post('{"query":"{a}","variables":""}'), 'ok'],
    ['/', post('{"query":"{a}","variables":[]}'), 'ok'],
    ['/', post('{"query":"{a}","variables":[1]}'), BAD],
    ['/', post(JSON.stringify({ query: '{a}', variables: '{"n":9,"n":1}' })), BAD],
    ['/', post(A, { 'content-type': 'application/json; charset=ISO-8859-1' }), 'ok'],
    ['/', post('{"query":"{a}#é"}', { 'content-type': 'application/json;charset=us-ascii' }), BAD],
    ['/', post('{"query":["{secret}"]}'), BAD],
    ['/', post(`[${A},{"query":"{secret}"}]`), FORBIDDEN],
    ['/', post(`[[${A}]]`), BAD],
    ['/', post('[]'), BAD],
    ['/', post('{"doc_id":"1"}'), NOT_LISTED],
    ['/', post(A, { 'content-type': 'application/json; charset=utf-16' }), BAD],
    ['/', post(A, { 'content-type': 'application/x-www-form-urlencoded' }), BAD],
    ['/', post(A, { 'content-type': 'text/plain' }), BAD],
    ['/', post(A, { content_type: 'application/graphql' }), BAD],
    ['/', post(A, { 'content-encoding': 'br' }), BAD],
    ['/', { ...post(A), method: 'PUT' }, BAD],
    ['/', { ...post(A), method: 'OPTIONS' }, BAD],
    ['/', post('{a}', { 'content-type': 'application/graphql' }), 'ok'],
    ['/', post('{secret}', { 'content-type': 'application/graphql' }), FORBIDDEN],
    ['/', upload(UPLOAD), 'ok'],
    ['/', upload([UPLOAD], '0.variables.file'), 'ok'],
    ['/', upload({ ...UPLOAD, query: '{secret}' }), FORBIDDEN],
    ['/', upload(UPLOAD, 'query'), BAD],
    ['/', twice, BAD],
    ['/', upload(UPLOAD, 'variables.file', 'a'.repeat(2_000)), 'BODY_TOO_LARGE'],
  ]
  for (const [at, [path, init, outcome]] of cases.entries())
    expect((await bench.send(path, init)).outcome, `case ${at}: ${path}`).toBe(outcome)
  expect(bench.reached).toHaveLength(cases.filter((each) => each[2] === 'ok').length)
  expect((await fetch(`${bench.worker.url}/?query={secret}`, { method: 'HEAD' })).status).toBe(400)
  await bench.send('/?query={secret}&a=1', { method: 'OPTIONS' })
  expect(bench.reached.at(-1)?.url).toBe('/?a=1')
})

test.each([
  ['a&b', 'c'],
  ['a', 'b&c'],
])('the host %s, forwarded as %s, is refused', async (host, forwarded) => {
  const headers = { request: { set: { 'X-Forwarded-Host': forwarded } } }
  const { worker } = await graphqlBench({}, { headers })
  expect((await worker.get(`Host: ${host}`)).body).toContain(BAD)
})

test('the operator can allow variables of several megabytes', async () => {
  const options = schema
  const bench = await graphqlBench(options.parse({ bodyBytesMax: 10_000_000 }))
  const request = {
    query: 'mutation ($a: String) { save(a: $a) }',
    variables: { a: 'x'.repeat(2_000_000) },
  }
  expect((await bench.post(request)).outcome).toBe('ok')
})

test('uploads are refused by default, and bodies are bounded', async () => {
  const bench = await graphqlBench({ bodyBytesMax: 1_000 }, { buffer: { bytesMax: 5_000 } })
  expect((await bench.send('/', upload(UPLOAD))).message).toContain('uploadBytesMax')
  expect(await bench.post(`{a}${' '.repeat(1_000)}`)).toMatchObject({
    status: 413,
    outcome: 'BODY_TOO_LARGE',
  })
  const roomy = await graphqlBench({})
  const withList = (length: number) => ({
    query: '{a}',
    variables: { list: Array(length).fill(1) },
  })
  expect((await roomy.post(withList(500_000))).outcome).toBe('ok')
  const limited = await graphqlBench({}, { 'size-limit': { bytes: 10 } })
  expect(await limited.post('{a}')).toMatchObject({ status: 413, outcome: 'BODY_TOO_LARGE' })
})

test('the query that transform has written is the one that is checked', async () => {
  const transform = { request: { template: '{"query":"{ {{.field}} }"}' } }
  const bench = await graphqlBench(DENY, { transform })
  expect((await bench.post({ field: 'a' })).outcome).toBe('ok')
  expect((await bench.post({ field: 'secret', query: '{a}' })).outcome).toBe(FORBIDDEN)
})

test('a hash passes only if the gateway knows its query, and is checked with each request', async () => {
  const bench = await graphqlBench({ costMax: 10 })
  const query = 'query($n: Int) { a(first: $n) { b } }'
  const extensions = hashed(query)
  const unknown = await bench.send(urlOf({ extensions }))
  expect(unknown).toMatchObject({
    outcome: 'PERSISTED_QUERY_NOT_FOUND',
    message: 'PersistedQueryNotFound',
  })
  expect(unknown.headers.get('cache-control')).toBe('no-store')
  expect((await bench.post({ query: '{a}', extensions })).outcome).toBe(BAD)
  expect((await bench.post({ query, extensions })).outcome).toBe('ok')
  expect((await bench.send(urlOf({ extensions }))).outcome).toBe('ok')
  expect((await bench.send(urlOf({ extensions, variables: { n: 10 } }))).outcome).toBe(
    'GRAPHQL_LIMIT_EXCEEDED',
  )
  expect(bench.reached.map(({ url }) => url)).toEqual(['/', urlOf({ extensions })])
})

test('urql may mark the request that registers a hash', async () => {
  const bench = await graphqlBench({})
  const persistedQuery = { version: 1, sha256Hash: hash('sha256', '{a}'), miss: true }
  expect((await bench.post({ query: '{a}', extensions: { persistedQuery } })).outcome).toBe('ok')
})

test('variables in a string cost the most of what a target may do: read them or ignore them', async () => {
  const bench = await graphqlBench({ costMax: 10 })
  const outcomeOf = async (fallback: number, n: number): Promise<string> => {
    const query = `query($n: Int = ${fallback}) { a(first: $n) { b } }`
    return (await bench.post({ query, variables: JSON.stringify({ n }) })).outcome
  }
  expect(await outcomeOf(1, 9)).toBe('ok')
  expect(await outcomeOf(1, 10)).toBe('GRAPHQL_LIMIT_EXCEEDED')
  expect(await outcomeOf(10, 1)).toBe('GRAPHQL_LIMIT_EXCEEDED')
})

test('an id next to a query does not reach the target', async () => {
  const bench = await graphqlBench({})
  await bench.post({ id: 7, query: '{a}', extensions: { operationId: 'other', trace: true } })
  expect(bench.reached[0]?.body).toBe('{"query":"{a}","extensions":{"trace":true}}')
})

test('with a list, only its queries run, and the target gets their text', async () => {
  const [a, b] = ['query A{a}', 'query B{b}']
  const bench = await graphqlBench({
    persistedQueries: { a, b },
    operationNames: ['A'],
    uploadBytesMax: 2_000,
  })
  for (const request of [
    { query: a },
    { documentId: 'a' },
    { documentId: `sha256:${hash('sha256', a)}` },
    { extensions: hashed(a) },
  ]) {
    await bench.post(request)
    expect(bench.reached.at(-1)?.body).toBe('{"query":"query A{a}"}')
  }
  expect(bench.reached).toHaveLength(4)
  const variables = String.raw`"variables":{"n":12345678901234567890,"s":"\\\",}"}`
  await bench.send('/', post(`[{"id":"a",${variables}}, {"query":"query A{a}"}]`))
  expect(bench.reached.at(-1)?.body).toBe(
    `[{${variables},"query":"query A{a}"},{"query":"query A{a}"}]`,
  )
  await bench.send('/?documentId=a&x=1')
  expect(bench.reached.at(-1)?.url).toBe('/?x=1&query=query%20A%7Ba%7D')
  await bench.send('/', upload({ id: 'a', variables: { file: null } }))
  expect(bench.reached.at(-1)?.body).toMatch(
    /\r\n\{"variables":\{"file":null\},"query":"query A\{a\}"\}\r\n--.*hello/s,
  )
  for (const request of [
    { query: 'query A{c}' },
    { id: 'constructor' },
    { extensions: hashed('{c}') },
    { id: 'a', query: '{c}' },
  ])
    expect((await bench.post(request)).outcome).toBe(NOT_LISTED)
  expect((await bench.post({ id: 'b' })).outcome).toBe(FORBIDDEN)
})

test('errors of the gateway are GraphQL errors that web pages can read', async () => {
  const origin = 'https://app.example.com'
  const bench = await graphqlBench({}, { cors: { origins: [origin] }, 'key-auth': {} })
  const { status, outcome, headers } = await bench.post('{a}', {
    origin,
    accept: 'application/graphql-response+json',
  })
  expect([status, outcome]).toEqual([401, 'API_KEY_MISSING'])
  expect(headers.get('content-type')).toBe('application/graphql-response+json')
  expect(headers.get('access-control-allow-origin')).toBe(origin)
  expect((await bench.post('{a}')).headers.get('content-type')).toBe('application/json')
  const preflight = {
    method: 'OPTIONS',
    headers: { origin, 'access-control-request-method': 'POST' },
  }
  expect((await bench.send('/', preflight)).status).toBe(204)
})

test('cache stores only what the target marks as fresh', async () => {
  const bench = await graphqlBench({}, { cache: { defaultTtl: '1m' } })
  const get = () => bench.send('/?query={a}')
  await get()
  await get()
  expect(bench.reached).toHaveLength(2)
  bench.respond = (response) => void response.setHeader('cache-control', 'max-age=600').end('{}')
  // The cache remembers for some seconds that the first query was not stored.
  await expect
    .poll(async () => (await bench.send('/?query={b}')).headers.get('cache-status'))
    .toBe('raftway; hit')
})

test('records have the operation, its cost and its errors, but no value from the query', async () => {
  const bench = await graphqlBench({ depthMax: 2 }, { compress: { bytesMin: 1 } })
  const result = '{"data":{"errors":[{}]},"errors":[{"message":"a"},{"message":"b"}]}'
  await bench.post('query Orders { a(first: 5) { b } }')
  bench.respond = (response) =>
    void response.setHeader('content-type', 'application/json').end(result)
  await bench.post('mutation { a }')
  bench.respond = (response) =>
    void response.setHeader('content-encoding', 'gzip').end(gzipSync(result))
  await bench.post([{ query: '{a}' }, { query: '{b}' }])
  await bench.post(`query ${'N'.repeat(200)} { a { b { c } } }`)
  expect((await bench.post('{ a(b "password") }')).message).toMatch(
    /^line 1, column 7: Syntax Error/,
  )
  await expect
    .poll(() => bench.worker.records())
    .toMatchObject([
      { graphqlOperation: 'query Orders', graphqlCost: 6, graphqlErrors: 0 },
      { graphqlOperation: 'mutation', graphqlErrors: 2, status: 200 },
      { graphqlOperation: 'batch', graphqlCost: 2, graphqlErrors: 2 },
      {
        graphqlOperation: `query ${'N'.repeat(100)}`,
        reason: 'the depth of the query is 3, and the limit is 2 (depthMax)',
      },
      {
        graphqlOperation: null,
        code: 'GRAPHQL_PARSE_FAILED',
        reason: 'syntax error in line 1, column 7',
      },
    ])
  expect(bench.worker.metrics()).toMatchObject({
    graphql_error_responses_total: 2,
  })
})

test('clients cannot fill analytics with names', async () => {
  const { worker } = await graphqlBench({ operations: [] })
  const session = connect(worker.url)
  onTestFinished(() => session.destroy())
  const send = (at: number) =>
    once(session.request({ ':path': `/?query=query+N${at}{a}` }).resume(), 'close')
  for (let from = 0; from < 1_020; from += 20)
    await Promise.all(Array.from({ length: 20 }, (_, at) => send(from + at)))
  await send(0)
  await expect.poll(() => worker.records().length).toBe(1_021)
  const names = worker.records().map(({ graphqlOperation }) => graphqlOperation)
  expect(new Set(names).size).toBe(1_001)
  expect(names.slice(-2)).toEqual(['query (other)', 'query N0'])
})

test.each([
  ['text/event-stream', 'subscription { a }', 'event: next\ndata: {"errors":[{}]}\n\n'],
  [
    'multipart/mixed; boundary="-"',
    '{ ... @defer { a } }',
    '\r\n---\r\n\r\n{"incremental":[{"errors":[{}]}]}',
  ],
])('%s streams, also with cache and compress', async (type, query, piece) => {
  const bench = await graphqlBench(
    {},
    { cache: {}, compress: { types: ['text/*', 'multipart/*'] } },
  )
  const { promise, resolve } = Promise.withResolvers<ServerResponse>()
  bench.respond = (response) => {
    response.writeHead(200, { 'content-type': type, 'content-encoding': 'none' }).write(piece)
    resolve(response)
  }
  const response = await fetch(bench.worker.url + urlOf({ query }))
  expect(response.headers.get('content-encoding')).toBe('none')
  let received = ''
  for await (const bytes of response.body ?? []) {
    received += Buffer.from(bytes).toString()
    if (received === piece) (await promise).end(piece)
  }
  await expect.poll(() => bench.worker.records()).toMatchObject([{ graphqlErrors: 2 }])
})

test.each([
  [String.raw`{"data":{"a":"\\\"errors\":[{"},"errors":[{"a":{"errors":[{}]}},{}]}`, 2],
  [
    '{"data":{"errors":[{}],"payload":{"errors":[{}]}},"errors":[],"extensions":{"errors":[{}]}}',
    0,
  ],
  ['[{"errors":[{}]},{"data":{}},{ "errors" : [ {} ] }]', 2],
  [': a "comment\n\ndata: {"payload":{"data":{"errors":[{}]},"errors":[{},{}]}}', 2],
])('errors are counted wherever the pieces of a response end: %s', (text, count) => {
  const bytes = Buffer.from(text)
  for (let cut = 0; cut <= bytes.length; cut++) {
    const counter = new ErrorCounter(null, bytes.length)
    counter.data(bytes, 0, cut, () => true)
    counter.data(bytes, cut, bytes.length, () => true)
    expect(counter.finish()).toBe(count)
  }
})

// Goal: requests pass as generated clients write them, and every value in them is checked. Method: one operation at a time, through a
// real worker.
// @module-tag slow
import { afterEach, expect, test } from 'vitest'
import { stopAll, testPlugin } from 'raftway/testing'
import validate from '../plugin.ts'

afterEach(stopAll)

type Schema = Readonly<Record<string, unknown>>

const listOf = (items: Schema): Schema => ({ type: 'array', items })
const INTEGERS = listOf({ type: 'integer' })
const POINT = { type: 'object', required: ['x'], properties: { x: { type: 'integer' } } }
const UUID = '123e4567-e89b-12d3-a456-426614174000'
const joined = (schema: Schema, style = 'form'): Schema => ({
  in: 'query',
  explode: false,
  style,
  schema,
})
const inPath = (schema: Schema): Schema => ({ in: 'path', required: true, schema })

async function benchFor(path: string, operation: Schema) {
  const paths = { [path]: { post: operation } }
  const components = { schemas: { Unit: { type: 'string', enum: ['kg', 'box'] } } }
  return testPlugin(validate, { openapi: JSON.stringify({ openapi: '3.1.0', paths, components }) })
}

test.each<[Schema, string[], string[]]>([
  [joined(INTEGERS), ['?v=1%2C2', '?v=1%2c2,3'], ['?v=1%2Cx', '?v=1%2C', '?v=1%252C2', '?v=None']],
  [
    joined({ ...INTEGERS, maxItems: 2 }),
    ['?v=1&v=2'],
    ['?v=1%2C2%2C3', '?v=1,2&v=3', '?v=x&v=1', '?v=1&v=x', '?v=&v=1'],
  ],
  [joined(listOf({ $ref: '#/components/schemas/Unit' })), ['?v=kg%2Cbox'], ['?v=kg%2Cx']],
  [
    joined(listOf({ type: 'string', format: 'uuid' })),
    [`?v=${UUID}%2C${UUID}`],
    [`?v=${UUID}%2C1`],
  ],
  [joined(listOf({ type: 'string', pattern: '^[A-Z]{3}$' })), ['?v=EUR%2CUSD'], ['?v=EUR%2Cx']],
  [joined({ anyOf: [INTEGERS, { type: 'null' }] }), ['?v=1', '?v=1%2C2', '?v=1&v=2'], ['?v=x']],
  // Here, an escaped comma is part of the element.
  [
    joined(listOf({ type: 'string', maxLength: 3 })),
    ['?v=a%2Cb', '?v=abc&v=def'],
    ['?v=abc%2Cdef'],
  ],
  [joined(listOf({ enum: ['a,b', 'c'] })), ['?v=a%2Cb,c'], ['?v=c%2Cc']],
  [joined(INTEGERS, 'pipeDelimited'), ['?v=1&v=2'], ['?v=1&v=x', '?v=1%2C2']],
  [joined(INTEGERS, 'spaceDelimited'), ['?v=1&v=2', '?v=1+2'], ['?v=x&v=2']],
  [
    joined(POINT),
    ['?v=x%2C1'],
    ['?v=x%2Cy', '?v=x,1&v=x,2', '?v=%5Bobject+Object%5D', "?v=%7B'x':+1%7D"],
  ],
  [{ in: 'query', required: true, style: 'deepObject', schema: POINT }, ['?v[x]=1'], ['?x=1']],
  [{ in: 'query', schema: { enum: ['a b'] } }, ['?v=a+b'], ['?v=a+b&v=a+b']],
  [
    { in: 'query', schema: { type: 'number', multipleOf: 0.01 } },
    ['?v=19.99', '?v=1000000.19'],
    ['?v=19.999'],
  ],
  [inPath(INTEGERS), ['1%2C2'], ['1%2Cx']],
  [inPath({ type: 'boolean' }), ['True', 'False'], ['None', 'yes']],
  [inPath({ const: false }), ['False'], ['True']],
  [
    inPath({ format: 'date-time' }),
    ['2026-01-02%2003%3A04%3A05%2B01%3A00'],
    ['2026-01-02%2025%3A04%3A05Z', '2026-01-02'],
  ],
  [inPath({ format: 'duration' }), ['PT0.5S', '-P1DT2.000001S'], ['PT.5S', 'PT1.S', 'P', '-P']],
])('%j', async (parameter, good, bad) => {
  const path = parameter['in'] === 'path' ? '/{v}' : '/'
  const gateway = await benchFor(path, { parameters: [{ name: 'v', ...parameter }] })
  for (const target of [...good, ...bad]) {
    const { status } = await gateway.send(`POST /${target} HTTP/1.1\r\nContent-Length: 0\r\n`)
    expect([target, status]).toEqual([target, good.includes(target) ? 200 : 400])
  }
})

const part = (name: string, text: string): string =>
  `--b\r\nContent-Disposition: form-data; name="${name}"\r\n\r\n${text}\r\n--b--`

test.each<[string, string[], string[]]>([
  [
    'application/x-www-form-urlencoded',
    ['ids=1%2C2', 'ids=1', 'ids=1&ids=2', 'piped=1|2', 'flag=True'],
    ['ids=1%2Cx', 'count=None'],
  ],
  [
    'multipart/form-data; boundary=b',
    [part('flag', 'False'), part('count', '7'), part('ids', '1,2')],
    [part('flag', 'None'), part('ids', '%31')],
  ],
  ['application/json', ['{"wait":"PT0.5S"}'], ['{"flag":"True"}', '{"at":"2026-01-02 03:04:05Z"}']],
])('a body in %s', async (type, good, bad) => {
  const properties = {
    ids: INTEGERS,
    piped: INTEGERS,
    flag: { type: 'boolean' },
    count: { type: 'integer' },
    wait: { format: 'duration' },
    at: { format: 'date-time' },
  }
  const encoding = { ids: { explode: false }, piped: { style: 'pipeDelimited' } }
  const content = { [type.replace(/;.*/, '')]: { schema: { properties }, encoding } }
  const gateway = await benchFor('/', { requestBody: { content } })
  for (const body of [...good, ...bad]) {
    const head = `POST / HTTP/1.1\r\nContent-Type: ${type}\r\nContent-Length: ${body.length}\r\n`
    const { status } = await gateway.send(head, body)
    expect([body, status]).toEqual([body, good.includes(body) ? 200 : 400])
  }
})

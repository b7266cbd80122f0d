// The work that each server does in the bench `work`, and how to see that it was done.
import type { PluginSet } from '#shared/registry/schema.ts'
import type { Load } from '../proxy/loads.ts'

/** Returns an order as JSON. 110 items take 10 KB. */
function orderOf(items: number): string {
  const item = (_: unknown, at: number) => ({
    sku: `SKU-${10_000 + at}`,
    name: `Article ${at}`,
    quantity: 1 + (at % 9),
    price: 4.99 + (at % 50),
    unit: ['piece', 'box', 'kg'][at % 3],
    gift: at % 7 === 0,
  })
  return JSON.stringify({ customer: 'ada', items: Array.from({ length: items }, item) })
}

const [SMALL, LARGE] = [orderOf(110), orderOf(1_100)]
const ITEM = {
  sku: { type: 'string', pattern: '^[A-Z]{3}-[0-9]{4,8}$' },
  name: { type: 'string', maxLength: 200 },
  quantity: { type: 'integer', minimum: 1, maximum: 1_000 },
  price: { type: 'number', minimum: 0 },
  unit: { enum: ['piece', 'box', 'kg'] },
  gift: { type: 'boolean' },
}
const SCHEMA = {
  type: 'object',
  required: ['customer', 'items'],
  properties: {
    customer: { type: 'string' },
    items: {
      type: 'array',
      items: { type: 'object', required: Object.keys(ITEM), properties: ITEM },
    },
  },
}
const TEMPLATE =
  '{"buyer":{{.customer}},"lines":[{{range $i, $item := .items}}{{if $i}},{{end}}{"id":{{$item.sku}},"count":{{$item.quantity}}}{{end}}]}'
const JSON_TYPE = { 'Content-Type': 'application/json' }
const BROWSER = {
  'user-agent':
    'Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/140.0.0.0 Safari/537.36',
  accept: 'text/html,application/xhtml+xml,application/xml;q=0.9,image/avif,image/webp,*/*;q=0.8',
  'accept-language': 'en-US,en;q=0.9',
  referer: 'https://shop.example/orders',
  cookie: `session=${'s'.repeat(64)}; theme=dark`,
  'sec-fetch-dest': 'document',
  'sec-fetch-mode': 'navigate',
  'sec-fetch-site': 'same-origin',
}
const DECODE = `ngx.req.read_body() local order = require("cjson.safe").decode(ngx.req.get_body_data())
  if not order then return ngx.exit(400) end`
const ENCODE = 'ngx.req.set_body_data(require("cjson").encode(order))'

/** The APIs by name, which is also the first segment of their paths, with the directives that do the same in nginx. */
export function apisOf(publicKey: string): Readonly<Record<string, readonly [PluginSet, string]>> {
  const lua = (code: string): string => `access_by_lua_block { ${code} }`
  const limits = [{ name: 'user', limit: 1_000_000, window: '1m', by: { claim: 'sub' } }]
  const guarded = { jwt: { keys: [{ pem: publicKey }] }, 'rate-limit': { limits } }
  return {
    plain: [{}, ''],
    validate: [{ validate: { body: SCHEMA } }, lua(DECODE)],
    header: [
      {
        script: {
          source:
            'function requestHead(request) { request.headers.set("X-Tenant", "t-" + request.method) }',
        },
      },
      lua('ngx.req.set_header("X-Tenant", "t-" .. ngx.req.get_method())'),
    ],
    script: [
      {
        script: {
          source:
            'function requestBody(request) { const order = JSON.parse(request.body); order.checked = true; request.body = JSON.stringify(order) }',
        },
      },
      lua(`${DECODE} order.checked = true ${ENCODE}`),
    ],
    transform: [
      { transform: { request: { template: TEMPLATE } } },
      lua(`${DECODE} local lines = {}
        for at, item in ipairs(order.items) do lines[at] = { id = item.sku, count = item.quantity } end
        order = { buyer = order.customer, lines = lines } ${ENCODE}`),
    ],
    graphql: [{ graphql: { depthMax: 5 } }, ''],
    compress: [
      { compress: {} },
      'gzip on; gzip_comp_level 4; gzip_proxied any; gzip_types application/json;',
    ],
    jwt: [guarded, ''],
    guarded: [{ ...guarded, validate: { body: SCHEMA } }, ''],
  }
}

/** A load on one API. `proof` checks the response to one such request, and `wrong` changes it so that it must be refused. */
export type Scene = Pick<Load, 'body' | 'headers'> & {
  readonly figure: string
  readonly path: string
  readonly peer: 'nginx' | 'haproxy' | null
  readonly protocol?: 'h2'
  /** Each request has one of 100,000 tokens. `seen`: the server has received each of them before. */
  readonly tokens?: 'new' | 'seen'
  readonly proof?: (text: string, headers: Headers) => boolean
  readonly wrong?: RequestInit
}

const post = (figure: string, api: string, body: string, more: Partial<Scene> = {}): Scene => ({
  figure,
  path: `/${api}/post`,
  peer: 'nginx',
  body,
  headers: JSON_TYPE,
  ...more,
})
const get = (figure: string, path: string, more: Partial<Scene> = {}): Scene => ({
  figure,
  path,
  peer: 'nginx',
  body: '',
  ...more,
})
/** Lua only parses the body, so a malformed one is refused everywhere. */
const MALFORMED = { wrong: { body: SMALL.slice(1) } }
const FORGED = { tokens: 'seen', wrong: { headers: { Authorization: 'Bearer a.b.c' } } } as const
/** The target responds with the header X-Tenant and the length of the body. */
const changedFrom = (body: string) => ({
  proof: (text: string) => ![0, body.length].includes(Number(text)),
})
const GZIP = {
  headers: { 'Accept-Encoding': 'gzip' },
  proof: (_: string, headers: Headers) => headers.get('content-encoding') === 'gzip',
}

/** The rows of the table of costs. */
export const COSTS: readonly Scene[] = [
  post('validate, 10 KB', 'validate', SMALL, MALFORMED),
  post('validate, 100 KB', 'validate', LARGE, MALFORMED),
  get('script that sets a header', '/header/post', { proof: (text) => text.includes('t-GET') }),
  post('script that edits a 10 KB body', 'script', SMALL, changedFrom(SMALL)),
  get('compress, gzip, 10 KB', '/compress/small.json', GZIP),
  get('ES256 jwt and a limit, 100,000 users', '/jwt/100', { ...FORGED, peer: 'haproxy' }),
  get('ES256 jwt and a limit, mostly new tokens', '/jwt/100', {
    ...FORGED,
    tokens: 'new',
    peer: 'haproxy',
  }),
  post('jwt, a limit and validate, 10 KB', 'guarded', SMALL, {
    ...FORGED,
    tokens: 'new',
    peer: null,
  }),
  get('plain GET, 100 B', '/plain/100'),
  get('plain GET, 10 KB', '/plain/small.json'),
  post('plain POST, 10 KB', 'plain', SMALL),
  get('HTTP/2 over TLS as the first load', '/plain/100', { protocol: 'h2', headers: BROWSER }),
]

/** The loads that saturate one API, beside a plain one. */
export const SATURATING: readonly Scene[] = [
  post('transform', 'transform', LARGE, changedFrom(LARGE)),
  post('validate', 'validate', LARGE, MALFORMED),
  post('script', 'script', LARGE, changedFrom(LARGE)),
  post(
    'graphql',
    'graphql',
    `{"query":"mutation ($order: Order) { place(order: $order) { id } }","variables":{"order":${LARGE}}}`,
    MALFORMED,
  ),
  get('compress', '/compress/large.json', GZIP),
]

/** What the target serves. */
export const FILES = { 'small.json': SMALL, 'large.json': LARGE }

import { recordFormat } from '../../gateway/request/records/request-record.ts'
import { recordedRefusal } from '../../gateway/request/records/record-format.ts'
import { RecordLines } from '../../gateway/request/records/record-lines.ts'
import { code, page, table } from './markdown.ts'

/** What each field of an access record tells. */
const FIELDS: Readonly<Record<string, string>> = {
  time: "when the request's head had arrived, in UTC",
  gateway: 'name of the gateway',
  requestId: 'as in the header `X-Request-Id`',
  traceId: 'the trace of the request, or null',
  client: 'IP address of the client',
  consumer: 'whose credentials the client showed, also if they were refused; null: unknown',
  credential: "name of the credential, such as the key's",
  method: 'as sent',
  scheme: '`http` or `https`',
  host: 'lower case, without the port',
  path: 'as sent, without the query',
  query: 'names only, `*` for values; see `--access-log-query`',
  protocol: '`HTTP/1.1` and so on',
  status: 'status of the response; 499: the client left first',
  code: 'why the gateway answered itself or broke the response off ([errors](errors.md)); else null',
  api: 'name of the Api; null: no route matched',
  route: "the Api's name and the number of the route: `petstore/0`",
  upstream: '`Upstream/pets`, or `Api/petstore` for an inline upstream',
  target: 'the target that answered, or the last one that was tried',
  attempts: 'how many targets were asked',
  requestBytes: 'size of the request body',
  responseBytes: 'size of the response body, before `compress`',
  durationMs: "from the request's head to the end of the response",
  upstreamMs: 'from asking the target to the head of its response, or null',
  referer: 'without login and fragment, its query masked',
  userAgent: 'as sent',
  cache:
    'what the plugin `cache` did: `hit`, `stale`, `validated`, `joined`, `miss` or `pass`; null: the route has none',
  notStored: 'why the response was not stored, such as `set-cookie`; else null',
  operation:
    'what a call to an MCP server asks for: its method and the tool, prompt or resource, such as `tools/call search`; else null',
  model: 'the model that a call asks for, on routes with the plugin `model`; else null',
  providerModel:
    "the provider's name of the model that served the call, or of the last one that was tried; else null",
  team: "for calls to models: the Consumer's label `team`, or the one that `teamLabel` names; else null",
  inputTokens:
    'tokens that the model read, cached ones too; an estimate if the provider did not tell; else 0',
  outputTokens: 'tokens that the model wrote; an estimate if the provider did not tell; else 0',
  firstTokenMs: "from the request's head to the first token of a stream, or null",
  cost: 'the tokens by the `prices` of the plugin `model`; else 0',
}

/** The fields in the order in which gateways write them. Throws for one without a description, and for a description without one. */
export function recordsPage(): string {
  const names = writtenNames()
  const surplus = Object.keys(FIELDS).filter((name) => !names.includes(name))
  if (surplus.length > 0) throw new Error(`no access record has ${surplus.join(', ')}`)
  const rows = names.map((name) => {
    const about = FIELDS[name]
    if (about === undefined) throw new Error(`docs/generator/records.ts: describe "${name}"`)
    return [code(name), about]
  })
  return page(
    '# Access records',
    'A gateway writes one JSON object a line. Every record has all fields, in this order. [Observe](../guides/observe.md#access-records) says how to switch them on.',
    table(['field', 'what it tells'], rows),
    'Records for [analytics](../guides/observe.md#records-for-analytics) have one more field, `stream`. It names the Stream of a finished TCP connection, and is null for a request. Such a record has the protocol `TCP`, the status 0, and the Stream with its port as `route`.',
    'A template for `--access-log-format` takes each of them as `{name}`. It also takes `{clfTime}`, `{requestLine}` and `{header.NAME}`.',
  )
}

/** What a gateway really writes. */
function writtenNames(): readonly string[] {
  const lines = new RecordLines()
  const request = recordedRefusal({
    requestId: 'a',
    code: 'BAD_REQUEST',
    status: 400,
    responseBytes: 0,
    target: '/',
    clientAddress: '127.0.0.1',
    isTls: false,
    protocol: 'HTTP/1.1',
    method: 'GET',
  })
  const settings = { gateway: 'a', format: 'json', query: 'mask', sample: 1 } as const
  recordFormat(settings)(lines, request, { startedAtMs: 0, durationMs: 0 })
  const record: unknown = JSON.parse(Buffer.from(lines.take()).toString())
  return Object.keys(record ?? {})
}

import { BoundedMap } from '../../shared/bounded-map.ts'
import {
  errorReply,
  fieldLine,
  NOT_FOUND,
  type Reply,
  type RequestContext,
} from '../../gateway/plugin.ts'
import { readOpenApi } from '../../shared/openapi/document.ts'
import { findOperation, methodsOf } from '../../shared/openapi/find-operation.ts'
import { exampleResponse, type ExampleResponse, type Wanted } from './example-response.ts'

const WRONG_METHOD = errorReply('METHOD_NOT_ALLOWED.mock')

/** Number of distinct responses cached per document. */
const READY_MAX = 1_000

/**
 * Responds with the examples of an OpenAPI document. Like other mock servers, it accepts `Prefer: code=404` and `Prefer: example=NAME`
 * from the client. Yields periodically, because a large document is slow to read.
 */
export function* compileMock(
  text: string,
): Generator<undefined, (context: RequestContext) => Reply> {
  const read = yield* readOpenApi(text)
  // The definition was validated. If this version cannot read the document, it has no operation.
  if (!read.ok) return () => NOT_FOUND
  const { openApi } = read
  const ready = new BoundedMap<string, Reply>(READY_MAX)
  return ({ exchange, outgoing }) => {
    const { method } = exchange
    const [path = ''] = outgoing.path.split('?', 1)
    const found =
      findOperation(openApi, method, path) ?? findOperation(openApi, method, exchange.path)
    if (found === null) return refusal(methodsOf(openApi, path))
    const wanted = wantedBy(exchange.header('accept'), exchange.header('prefer'))
    const { operation } = found
    const key = [operation.method, operation.path, ...Object.values(wanted)].join('\n')
    let reply = ready.get(key)
    if (reply === undefined) {
      reply = replyOf(exampleResponse(openApi.root, operation.value, wanted))
      ready.set(key, reply)
    }
    return reply
  }
}

function refusal(methods: readonly string[]): Reply {
  if (methods.length === 0) return NOT_FOUND
  return { ...WRONG_METHOD, lines: `${WRONG_METHOD.lines}Allow: ${methods.join(', ')}\r\n` }
}

function replyOf({ status, headers, body }: ExampleResponse): Reply {
  const lines = headers.map(([name, value]) => fieldLine(name, value)).join('')
  return { status, lines, body: Buffer.from(body), code: null }
}

function wantedBy(accept = '', prefer = ''): Wanted {
  const preference = (name: string): string => {
    // RFC 7240 2: preferences are separated by commas, and their parameters by semicolons.
    const pair = prefer
      .split(/[,;]/)
      .find((each) => each.trim().toLowerCase().startsWith(`${name}=`))
    return pair?.split('=')[1]?.trim().replaceAll('"', '') ?? ''
  }
  return { accept, code: preference('code'), example: preference('example') }
}

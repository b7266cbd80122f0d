import { STATUS_CODES } from 'node:http'
import { parseContentEncoding, decompress } from 'raftway/content'
import { parseMediaType } from 'raftway/http'
import type { InnerResponse } from 'raftway/plugin'

/** The result of `tools/call`. It has no `structuredContent`: clients throw if it differs from a schema, after the call was made. */
export type ToolResult = { readonly content: readonly object[]; readonly isError: boolean }

const NO_ACCESS =
  'The credentials of this connection do not allow it. Other arguments may not help.'
const BAD_ARGUMENTS = 'Correct the arguments, and call the tool again.'
const ADVICE: Readonly<Record<number, string>> = {
  400: BAD_ARGUMENTS,
  401: NO_ACCESS,
  403: NO_ACCESS,
  404: 'Check the identifiers in the arguments.',
  422: BAD_ARGUMENTS,
  429: 'A limit is exceeded. Wait before the next call.',
}
const UNCERTAIN = 'The operation may have been carried out. Check before you repeat a change.'
/** Response headers that a model needs for its next step. Others may be secret, such as Set-Cookie. */
const SHOWN = ['Location', 'Link', 'Retry-After']

/** Returns an error that the model gets to read. */
export function toolError(text: string): ToolResult {
  return { content: [{ type: 'text', text }], isError: true }
}

/** Describes a response for a model. A successful one begins with its body, unchanged. An error begins with its status. */
export async function toToolResult(response: InnerResponse, bytesMax: number): Promise<ToolResult> {
  const { headers, status } = response
  const outcome = response.failure?.type
  const failure =
    outcome === 'timeout'
      ? 'took too long'
      : outcome === 'broken' || outcome === 'refused'
        ? 'broke off'
        : null
  if (status === 0) return toolError(`The request ${failure}. ${UNCERTAIN}`)
  const body = await toContent(response, bytesMax)
  const isError = status >= 400 || failure !== null
  const notes = [
    ADVICE[status] ?? (status >= 500 ? UNCERTAIN : []),
    failure === null ? [] : `The response is incomplete, because it ${failure}.`,
    outcome === 'too-large'
      ? `The response is truncated after ${bytesMax} bytes. Request less, with a filter or a smaller page.`
      : [],
    SHOWN.filter((name) => headers.has(name)).map((name) => `${name}: ${headers.get(name)}`),
  ].flat()
  const head = [`HTTP ${status} ${STATUS_CODES[status] ?? ''}`.trim(), ...notes].join('\n')
  if (isError)
    return toolError(typeof body === 'string' && body !== '' ? `${head}\n\n${body}` : head)
  const content =
    body === '' ? [] : [typeof body === 'string' ? { type: 'text', text: body } : body]
  const isPlain = content.length > 0 && notes.length === 0 && status < 300
  return { content: isPlain ? content : [...content, { type: 'text', text: head }], isError }
}

/** Returns the body as text, or as an image or audio item. Other binary data is only described. */
async function toContent(
  { body: sent, headers, failure }: InnerResponse,
  bytesMax: number,
): Promise<string | object> {
  if (sent.length === 0) return ''
  // Some targets ignore Accept-Encoding.
  const coding = parseContentEncoding(headers.get('content-encoding') ?? undefined)
  const body = coding === null ? sent : await decompress(sent, coding, bytesMax)
  if (body === null)
    return `The body is compressed, and is damaged or larger than ${bytesMax} bytes.`
  const media = parseMediaType(headers.get('content-type') ?? '')
  const mimeType = media?.type ?? 'an unknown type'
  const type = /^(image|audio)\/(?!svg)/.exec(mimeType)?.[1]
  const stream = failure !== null
  if (type !== undefined && !stream) return { type, mimeType, data: body.toString('base64') }
  try {
    const charset = media?.parameters.get('charset') ?? 'utf-8'
    const text = new TextDecoder(charset, { fatal: true }).decode(body, { stream })
    if (type === undefined && !text.includes('\0')) return text
  } catch {
    // It is not text.
  }
  return `The body cannot be shown: ${body.length} bytes of ${mimeType}.`
}

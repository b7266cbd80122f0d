import { request as httpRequest, type IncomingMessage } from 'node:http'
import { request as httpsRequest } from 'node:https'
import { isIP } from 'node:net'
import type { TestResult } from '#shared/api/test-requests.ts'
import { describeError } from '#shared/base/errors.ts'
import {
  TEST_REQUEST_MS_MAX,
  TEST_RESPONSE_BYTES_MAX,
  type TestRequestLine,
} from '#shared/protocols/test-request-protocol.ts'

type Listener = { readonly host: string; readonly port: number }

const LOOPBACK: Readonly<Record<string, string>> = { '0.0.0.0': '127.0.0.1', '::': '::1' }

/** Sends a request to a listener of this gateway, as a client would. Follows no redirects. Never rejects. */
export async function sendTestRequest(
  line: TestRequestLine,
  listener: Listener | null,
): Promise<TestResult> {
  if (listener === null) {
    const reason = line.isTls
      ? 'it has no HTTPS listener. Use an http:// URL'
      : 'it runs with --http off. Use an https:// URL, or another gateway'
    return { type: 'failure', reason }
  }
  const signal = AbortSignal.timeout(TEST_REQUEST_MS_MAX)
  const startMs = performance.now()
  try {
    const response = await send(line, listener, signal)
    const { statusCode: status = 0, rawHeaders } = response
    const headers = rawHeaders.flatMap((name, at) =>
      at % 2 === 0 ? [{ name, value: rawHeaders[at + 1] ?? '' }] : [],
    )
    const body = await readBody(response)
    return { type: 'response', status, headers, ...body, durationMs: performance.now() - startMs }
  } catch (error) {
    const reason = signal.aborted
      ? `no response arrived within ${TEST_REQUEST_MS_MAX / 1_000} seconds`
      : describeError(error).slice(0, 1_024)
    return { type: 'failure', reason }
  }
}

/** Uses node:http, because undici would normalize the path, and the gateway must see what the node has matched. */
function send(
  { isTls, method, target, headers, body }: TestRequestLine,
  { host, port }: Listener,
  signal: AbortSignal,
): Promise<IncomingMessage> {
  const options = {
    host: LOOPBACK[host] ?? host,
    port,
    method,
    path: target,
    headers: headers.flat(),
    agent: false,
    signal,
  }
  const name = headers.find(([header]) => header === 'host')?.[1].replace(/:\d*$/, '') ?? ''
  const servername = name.startsWith('[') || isIP(name) !== 0 ? '' : name
  return new Promise((resolve, reject) => {
    // The peer is this process, so its certificate proves nothing.
    const request = isTls
      ? httpsRequest({ ...options, servername, rejectUnauthorized: false }, resolve)
      : httpRequest(options, resolve)
    request.on('error', reject).end(body)
  })
}

async function readBody(response: IncomingMessage) {
  const chunks: Buffer[] = []
  let size = 0
  let isComplete = true
  try {
    for await (const chunk of response as AsyncIterable<Buffer>) {
      chunks.push(chunk)
      size += chunk.length
      isComplete = size <= TEST_RESPONSE_BYTES_MAX
      if (!isComplete) break
    }
  } catch {
    // The beginning of an endless or broken body is still worth showing.
    isComplete = false
  }
  const bytes = Buffer.concat(chunks).subarray(0, TEST_RESPONSE_BYTES_MAX)
  return { body: decodeText(bytes, { stream: !isComplete }), bodyBytes: bytes.length, isComplete }
}

/** `stream`: the bytes may end within a character. */
function decodeText(bytes: Buffer, options: { readonly stream: boolean }): string | null {
  try {
    return bytes.includes(0)
      ? null
      : new TextDecoder('utf-8', { fatal: true }).decode(bytes, options)
  } catch {
    return null
  }
}

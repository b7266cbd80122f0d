import type { SentTestRequest } from '#shared/api/test-requests.ts'
import { formatBytes, formatMs } from '../components/format.ts'
import { Notice } from '../components/notice.tsx'
import { href } from '../shell/router.ts'

/** The status, headers and body of the response to a test request. */
export function TestResponse({ sent }: { readonly sent: SentTestRequest }) {
  const { gateway, requestId, result } = sent
  if (result.type === 'failure') {
    return (
      <Notice type="error">
        The request through {gateway} failed: {result.reason}.
      </Notice>
    )
  }
  const { status, headers, body, bodyBytes, isComplete, durationMs } = result
  const colour = status >= 500 ? 'bad' : status >= 400 ? 'warning' : status < 300 ? 'good' : ''
  return (
    <section class="panel test-response" aria-label="Response">
      <div class="title">
        <h2>
          Response <span class={`badge ${colour}`}>{status}</span>
        </h2>
        <a href={href(['requests', requestId])}>Open the request’s record</a>
      </div>
      <p class="muted" role="status">
        {formatMs(durationMs)}, {formatBytes(bodyBytes)}, through {gateway}
        {isComplete ? '' : '. Only the beginning of the body was read.'}
      </p>
      <h3>Headers</h3>
      <pre tabIndex={0}>{headers.map(({ name, value }) => `${name}: ${value}`).join('\n')}</pre>
      <h3>Body</h3>
      {body === null || body === '' ? (
        <p class="muted">
          {body === null ? 'The body is binary or compressed.' : 'The body is empty.'}
        </p>
      ) : (
        <pre tabIndex={0}>{indented(body)}</pre>
      )}
    </section>
  )
}

/** Indents JSON, unless parsing would change it, as it does with large numbers. */
function indented(body: string): string {
  try {
    const value: unknown = JSON.parse(body)
    return JSON.stringify(value) === body.trim() ? JSON.stringify(value, null, 2) : body
  } catch {
    return body
  }
}

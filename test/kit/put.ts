import { call, type Reply } from '../conformance/api-client.ts'

type PutOptions = {
  readonly labels?: unknown
  /** A bearer token. */
  readonly token?: string
  readonly headers?: Readonly<Record<string, string>>
}

/** Writes a definition to the node at `url`. `path` is below /v1/, such as `apis/shop?wait=applied`. Throws if the node refuses it. */
export async function put(
  url: string,
  path: string,
  spec: unknown,
  options?: PutOptions,
): Promise<Reply> {
  const reply = await tryPut(url, path, spec, options)
  if (reply.status >= 300) throw new Error(`PUT /v1/${path}: ${reply.status} ${reply.text}`)
  return reply
}

/** Like `put`, but returns the response whatever its status. */
export function tryPut(
  url: string,
  path: string,
  spec: unknown,
  { labels, token, headers }: PutOptions = {},
): Promise<Reply> {
  return call(url, `PUT /v1/${path}`, {
    json: { ...(labels === undefined ? {} : { labels }), spec },
    headers: { ...(token === undefined ? {} : { authorization: `Bearer ${token}` }), ...headers },
  })
}

/** Deletes every definition, so that the next test can use the same cluster. Revisions continue to grow. */
export async function emptyConfig(url: string): Promise<void> {
  const { status, text } = await confirming('PUT /v1/config', (line) =>
    call(url, line, { json: { definitions: [] } }),
  )
  if (status !== 200) throw new Error(`PUT /v1/config: ${status} ${text}`)
}

/** Makes a write, such as `PUT /v1/config`, and confirms its risks if it has any. */
export async function confirming(
  line: string,
  send: (line: string) => Promise<Reply>,
): Promise<Reply> {
  const reply = await send(line)
  if (reply.body?.code !== 'CONFIRMATION_NEEDED') return reply
  return send(`${line}${line.includes('?') ? '&' : '?'}confirm=${reply.body.confirm}`)
}

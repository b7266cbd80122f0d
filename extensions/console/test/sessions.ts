import { request, type Dispatcher } from 'undici'

/** The headers with which the console's page calls the API. */
export type SessionHeaders = { readonly cookie: string; readonly 'raftway-session-key': string }

/** Signs in to the console with a token, as its page does. */
export async function signIn(
  url: string,
  token: string,
  {
    headers,
    ...more
  }: { readonly headers?: Readonly<Record<string, string>>; readonly dispatcher?: Dispatcher } = {},
): Promise<{
  readonly status: number
  readonly cookies: readonly string[]
  readonly session: SessionHeaders
}> {
  const response = await request(`${url}/v1/session`, {
    method: 'POST',
    headers: { 'content-type': 'application/json', ...headers },
    body: JSON.stringify({ token }),
    ...more,
  })
  const { key = '' } = (await response.body.json()) as { readonly key?: string }
  const cookies = [response.headers['set-cookie'] ?? []].flat()
  const cookie = cookies.at(-1)?.split(';')[0] ?? ''
  return { status: response.statusCode, cookies, session: { cookie, 'raftway-session-key': key } }
}

/** The session that the final response of an OpenID login starts. */
export function sessionOfLogin(cookie: string, location: string): SessionHeaders {
  return { cookie, 'raftway-session-key': /#key=([^/]*)/.exec(location)?.[1] ?? '' }
}

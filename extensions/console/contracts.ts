import { z } from 'zod'
import type { Session } from './session-protocol.ts'
import { NODE } from '#shared/api/cluster.ts'
import { defineContracts } from '#shared/api/contract.ts'
import { TOKEN_CHARS_MAX, URL_CHARS_MAX } from '#shared/base/bounds.ts'

const sessionSchema = z.strictObject({
  clusterName: z
    .string()
    .describe('`--cluster-name` of the node, or else a part of the cluster id.'),
  ...NODE.getSession.response.shape,
  reason: z.string().nullable().describe('Why an earlier session has ended.'),
  key: z
    .string()
    .optional()
    .describe('After signing in: send it in Raftway-Session-Key, with the cookie.'),
  openId: z.string().nullable().describe('The host where users can log in with OpenID.'),
}) satisfies z.ZodType<Session>

/** The admin calls of the console. */
export const CONSOLE = defineContracts('Node', {
  getSession: { ...NODE.getSession, response: sessionSchema },
  signIn: {
    route: 'POST /v1/session',
    isForConsole: true,
    need: 'open',
    summary: 'Sign in to the console: sets a cookie, which is valid with the returned key',
    body: z.strictObject({ token: z.string().min(1).max(TOKEN_CHARS_MAX) }),
    response: sessionSchema,
  },
  signOut: {
    route: 'DELETE /v1/session',
    isForConsole: true,
    need: 'open',
    summary: 'Sign out of the console: ends the session on every node',
    response: null,
  },
  startLogin: {
    route: 'GET /v1/openid/start',
    isForConsole: true,
    need: 'open',
    summary: 'Log in to the console with OpenID',
    query: {
      base: z
        .string()
        .max(URL_CHARS_MAX)
        .describe('The address of this API, as the browser sees it.'),
      view: z
        .string()
        .max(URL_CHARS_MAX)
        .default('')
        .describe('The view of the console to return to.'),
    },
    status: 303,
    response: null,
    errors: ['IDENTITY_UNAVAILABLE'],
  },
  finishLogin: {
    route: 'GET /v1/openid',
    isForConsole: true,
    need: 'open',
    isLenient: true,
    summary: 'The redirect endpoint for the OpenID provider',
    status: 303,
    response: null,
    errors: ['LOGIN_FAILED', 'IDENTITY_UNAVAILABLE'],
  },
  followChanges: {
    route: 'GET /v1/live',
    isForConsole: true,
    need: { right: 'read' },
    isOpenEnded: true,
    summary: 'Get change notifications as a stream of JSON lines',
    response: { mediaTypes: ['application/x-ndjson'] },
    errors: ['OVERLOADED'],
  },
})

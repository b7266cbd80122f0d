import { z } from 'zod'
import { releaseSchema } from '../../../shared/features.ts'
import { tokenSpecSchema } from '../../../shared/definitions/consumers/access.ts'
import { MATCHES } from '../../../shared/definitions/api.ts'
import { alarmsSchema } from '../../../shared/protocols/watch-protocol.ts'
import type { Operations } from './operation.ts'
import { READ_QUERY, revisionSchema, rollout, WRITE_HEADERS, WRITE_QUERY } from './schemas.ts'

const clusterSchema = z.strictObject({
  clusterId: z.string(),
  node: z.string().describe('The node that responds.'),
  leader: z.string().nullable(),
  term: z.int(),
  commitIndex: z.int(),
  appliedIndex: z.int(),
  revision: revisionSchema,
  hash: z.string(),
  featureLevel: z.int(),
  members: z.array(
    z.strictObject({
      id: z.int(),
      name: z.string(),
      role: z.enum(['voter', 'learner']),
      state: z.enum(['leader', 'follower', 'candidate', 'unknown']),
      api: z.string(),
      peer: z.string(),
      matchIndex: z.int(),
      healthy: z.boolean(),
      lastHeardMs: z.number().nullable(),
      auth: z.enum(['on', 'off']).nullable().describe('Whether its API asks for tokens.'),
      disk: z.string().nullable().describe('How much room its disk has.'),
      sameConfig: z.boolean().nullable(),
      backup: z
        .object({
          to: z.string(),
          everyMs: z.int(),
          last: z
            .object({ name: z.string(), at: z.iso.datetime(), revision: z.int() })
            .nullable()
            .describe('The last good one.'),
          failure: z.object({ since: z.iso.datetime(), reason: z.string() }).nullable(),
        })
        .nullable()
        .describe('The backups that the member makes by itself (--backup-to).'),
      alarms: alarmsSchema.describe('Its lasting faults, such as a failed analytics store.'),
      version: z.string().nullable(),
      featureLevel: z.int(),
    }),
  ),
})

const nameSchema = z.strictObject({ name: z.string() })

const candidate = {
  api: z.string(),
  route: z.int(),
  host: z.string(),
  match: z.enum(MATCHES),
  path: z.string(),
  reason: z.string().describe('Why it lost. Empty for the one that matched.'),
}
const stricterSchema = z.strictObject({
  api: z.string().optional(),
  route: z.int().optional(),
  path: z.string().optional(),
  hidden: z.literal(true).optional(),
  ambiguousPaths: z.string(),
})
const stream = { stream: z.string(), host: z.string(), reason: z.string() }
const hidden = z.literal(true).optional().describe('You may not see what matched.')

const routeExplanation = {
  matched: z
    .strictObject({
      ...candidate,
      upstream: z.string(),
      targetPath: z.string(),
      targetQuery: z.string().optional(),
      targetMethod: z.string().optional(),
      response: z.object({ plugin: z.string(), status: z.int().optional() }).optional(),
      settings: z
        .array(
          z.strictObject({
            name: z.string().describe('`errors`, `https` or `plugins.NAME`.'),
            from: z.array(z.enum(['Defaults', 'Api', 'route'])),
            off: z.literal(true).optional().describe('The plugin is switched off there.'),
          }),
        )
        .describe(
          'Who configures the plugins and errors of the route. Several: their options are merged.',
        ),
      mcp: z
        .strictObject({
          method: z.string(),
          name: z.string().optional().describe('The tool, prompt or resource.'),
          repeatable: z.boolean().describe('The gateway sends it again after a failure.'),
          allowed: z
            .array(z.string())
            .optional()
            .describe('Who may call the tool, by `mcp-tools`.'),
        })
        .optional()
        .describe('The call to an MCP server that `Mcp-Method` and `Mcp-Name` describe.'),
      stricter: stricterSchema.optional(),
      next: z
        .looseObject({})
        .optional()
        .describe('The decision in the internal Api that gets the request next, in the same form.'),
    })
    .nullable(),
  hidden,
  candidates: z.array(z.strictObject(candidate)),
}

const explanationSchema = z.union([
  z.strictObject({ revision: revisionSchema, ...routeExplanation }),
  z.strictObject({
    revision: revisionSchema,
    matched: z.strictObject({ ...stream, port: z.int(), upstream: z.string() }).nullable(),
    hidden,
    candidates: z.array(z.strictObject(stream)),
  }),
])

const MEMBER_ERRORS = [
  'MEMBER_NOT_FOUND',
  'MEMBERSHIP_CHANGE_PENDING',
  'MEMBERSHIP_REFUSED',
] as const

// Nodes set the others.
const { hash: _hash, lastFour: _end, enrolled: _uses, ...askedOfToken } = tokenSpecSchema.shape

const sessionSchema = z.strictObject({
  node: z.string().describe('The node that responds.'),
  version: z.string(),
  caller: z
    .strictObject({
      name: z.string(),
      via: z.enum(['local', 'token', 'certificate']),
      role: z.string(),
      rights: z.array(z.string()),
    })
    .nullable()
    .describe('Null if the caller has to sign in.'),
  reason: z.string().nullable().describe('Why an earlier session has ended.'),
  key: z
    .string()
    .optional()
    .describe('After signing in: send it in Raftway-Session-Key, with the cookie.'),
  openId: z.string().nullable().describe('The host where people can log in by OpenID.'),
})

/** The cluster, and what a node says of itself. */
export const NODE_OPERATIONS: Operations = {
  'GET /v1/cluster': {
    id: 'getCluster',
    summary: 'See the members, who leads, and who lags',
    tag: 'Cluster',
    answers: { 200: clusterSchema },
  },
  'POST /v1/cluster/members': {
    id: 'addMember',
    summary: 'Add a running node',
    tag: 'Cluster',
    body: z.strictObject({ peer: z.string().describe('HOST:PORT of its peer port.') }),
    answers: {
      201: z.strictObject({
        member: z.strictObject({
          id: z.int(),
          name: z.string(),
          api: z.string(),
          peer: z.string(),
          release: releaseSchema.optional(),
        }),
      }),
    },
    errors: ['MEMBER_EXISTS', 'PEER_UNREACHABLE', 'PEER_REFUSED', ...MEMBER_ERRORS],
  },
  'DELETE /v1/cluster/members/{name}': {
    id: 'removeMember',
    summary: 'Remove a member for good',
    tag: 'Cluster',
    answers: { 200: nameSchema },
    errors: MEMBER_ERRORS,
  },
  'POST /v1/cluster/members/{name}/promote': {
    id: 'promoteMember',
    summary: 'Make a learner a voter now',
    tag: 'Cluster',
    answers: { 200: nameSchema },
    errors: MEMBER_ERRORS,
  },
  'POST /v1/cluster/leader': {
    id: 'transferLeadership',
    summary: 'Hand leadership over',
    tag: 'Cluster',
    body: z
      .strictObject({
        name: z.string().optional().describe('Default: the member that has caught up most.'),
      })
      .optional(),
    answers: { 200: z.strictObject({ leader: z.string() }) },
    errors: MEMBER_ERRORS,
  },
  'GET /v1/authority': {
    id: 'getAuthority',
    summary: 'Get the certificate of the cluster authority',
    tag: 'Cluster',
    answers: { 200: z.strictObject({ certificate: z.string(), fingerprint: z.string() }) },
  },
  'POST /v1/enrolments': {
    id: 'enrol',
    summary: 'Gateways get a certificate, or renew theirs',
    tag: 'Cluster',
    body: z.strictObject({
      role: z.enum(['node', 'gateway']),
      name: z.string(),
      nodeId: z.int().min(1).nullable(),
      hosts: z.array(z.string()),
      publicKey: z.string().describe('Ed25519, as SubjectPublicKeyInfo in base64url.'),
      signature: z.string(),
    }),
    answers: { 201: z.strictObject({ certificate: z.string(), authority: z.string() }) },
    errors: ['TOKEN_USED_UP'],
  },
  'GET /v1/snapshot': {
    id: 'getSnapshot',
    summary: 'Save everything that the cluster holds in one file',
    tag: 'Cluster',
    query: READ_QUERY,
    answers: { 200: { type: 'application/octet-stream' } },
    errors: ['OVERLOADED'],
  },
  'GET /v1/explain': {
    id: 'explain',
    summary: 'See which route takes a request, and why the others do not',
    tag: 'Config',
    query: {
      url: z.string().describe('A URL, a path, or `tls://NAME:PORT` for a Stream.'),
      method: z.string().optional().describe('Default GET.'),
      header: z.array(z.string()).optional().describe('`name: value`. May be repeated.'),
      ...READ_QUERY,
    },
    answers: { 200: explanationSchema },
  },
  'POST /v1/tokens/{name}/issue': {
    id: 'issueToken',
    summary: 'Create a token and see it once',
    tag: 'Cluster',
    query: WRITE_QUERY,
    headers: WRITE_HEADERS,
    body: z.strictObject({ spec: z.strictObject(askedOfToken) }),
    answers: {
      201: z.strictObject({
        kind: z.literal('Token'),
        name: z.string(),
        revision: revisionSchema,
        ...rollout,
        token: z.string().optional().describe('Shown here once, and never again.'),
      }),
    },
    errors: ['INVALID_DEFINITION', 'REVISION_CONFLICT', 'SECRET_SHOWN_ONCE'],
  },
  'GET /v1/session': {
    id: 'getSession',
    summary: 'See who you are, and what you may do',
    tag: 'Node',
    answers: { 200: sessionSchema },
  },
  'POST /v1/session': {
    id: 'signIn',
    summary: 'Sign in to the console: sets a cookie, which is valid with the returned key',
    tag: 'Node',
    body: z.strictObject({ token: z.string() }),
    answers: { 200: sessionSchema },
  },
  'DELETE /v1/session': {
    id: 'signOut',
    summary: 'Sign out of the console: ends the session on every node',
    tag: 'Node',
    answers: { 204: null },
  },
  'GET /v1/openid/start': {
    id: 'startLogin',
    summary: 'Log in to the console by OpenID',
    tag: 'Node',
    query: {
      base: z.string().describe('The address of this API, as the browser sees it.'),
      view: z.string().optional().describe('The view of the console to return to.'),
    },
    answers: { 303: null },
    errors: ['IDENTITY_UNAVAILABLE'],
  },
  'GET /v1/openid': {
    id: 'finishLogin',
    summary: 'The OpenID provider sends people back here',
    tag: 'Node',
    query: {
      code: z.string().optional(),
      state: z.string().optional(),
      error: z.string().optional(),
    },
    answers: { 303: null },
    errors: ['LOGIN_FAILED', 'IDENTITY_UNAVAILABLE'],
  },
  'GET /v1/live': {
    id: 'followChanges',
    summary: 'Hear what has changed, as a stream of JSON lines',
    tag: 'Node',
    answers: { 200: { type: 'application/x-ndjson' } },
    errors: ['OVERLOADED'],
  },
  'GET /healthz': {
    id: 'getHealth',
    summary: 'See whether the process runs',
    tag: 'Node',
    answers: { 200: z.strictObject({ status: z.literal('up'), version: z.string() }) },
  },
  'GET /readyz': {
    id: 'getReadiness',
    summary: 'See whether the node follows the cluster',
    tag: 'Node',
    answers: {
      200: z.strictObject({ status: z.literal('ready'), revision: revisionSchema }),
      503: z.strictObject({
        status: z.literal('not ready'),
        reason: z.string(),
        revision: revisionSchema,
      }),
    },
  },
  'GET /metrics': {
    id: 'getMetrics',
    summary: 'Read the metrics of the node, as Prometheus text',
    tag: 'Node',
    answers: { 200: { type: 'text/plain' } },
  },
  'GET /openapi.json': {
    id: 'getOpenApi',
    summary: 'Read this document',
    tag: 'Node',
    answers: { 200: z.looseObject({ openapi: z.string() }) },
  },
}

import { z } from 'zod'
import { releaseSchema } from '../schemas/release.ts'
import { alarmsSchema } from '../protocols/watch-protocol.ts'
import { READ_QUERY, revisionSchema, WRITE_OUTCOME, WRITE } from './common.ts'
import { HOST_CHARS_MAX, NAME_CHARS_MAX } from '../base/bounds.ts'
import { type ResponseOf, defineContracts, documentedAs } from './contract.ts'

const clusterSchema = z.strictObject({
  clusterId: z.string(),
  node: z.string().describe('The node that responds.'),
  time: z.iso.datetime().describe('The time on that node.'),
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
      auth: z.enum(['on', 'off']).nullable().describe('Whether its API requires tokens.'),
      disk: z.string().nullable().describe('The free space on its disk.'),
      sameConfig: z.boolean().nullable(),
      backup: z
        .object({
          to: z.string(),
          everyMs: z.int(),
          last: z
            .object({ name: z.string(), at: z.iso.datetime(), revision: z.int() })
            .nullable()
            .describe('The last successful one.'),
          failure: z.object({ since: z.iso.datetime(), reason: z.string() }).nullable(),
        })
        .nullable()
        .describe('The scheduled backups of the member.'),
      alarms: alarmsSchema.describe('Its ongoing faults, such as a full disk.'),
      version: z.string().nullable(),
      featureLevel: z.int(),
      plugins: z.array(z.string()).optional().describe('Its custom plugins. Omitted: none.'),
    }),
  ),
})

const nameSchema = z.strictObject({ name: z.string() })

const MEMBER_ERRORS = [
  'MEMBER_NOT_FOUND',
  'MEMBERSHIP_CHANGE_PENDING',
  'MEMBERSHIP_REFUSED',
] as const

const setByNode = z
  .unknown()
  .refine((value) => value === undefined, 'is set by the node')
  .optional()

/** The rights that `GET /v1/session` reports. */
export const SHOWN_RIGHTS = ['read', 'write', 'replace', 'rollback', 'operate'] as const

const callerInfoSchema = z.strictObject({
  node: z.string().describe('The node that responds.'),
  version: z.string(),
  caller: z
    .strictObject({
      name: z.string(),
      via: z.enum(['local', 'token', 'certificate']),
      role: z.string(),
      rights: z.array(z.enum(SHOWN_RIGHTS)),
    })
    .nullable()
    .describe('Null if the caller has to sign in.'),
  currency: z
    .string()
    .optional()
    .describe('The unit of costs and budgets: `currency` of Defaults. Only after signing in.'),
})

/** Calls for members, leadership, certificates and tokens. */
export const CLUSTER = defineContracts('Cluster', {
  getCluster: {
    route: 'GET /v1/cluster',
    need: { right: 'discover' },
    summary: 'Get the members, the leader and the replication state',
    response: clusterSchema,
  },
  addMember: {
    route: 'POST /v1/cluster/members',
    isRepeatable: true,
    need: { right: 'operate' },
    summary: 'Add a running node',
    body: z.strictObject({
      peer: z
        .string()
        .max(HOST_CHARS_MAX + 6)
        .regex(/^(\[[0-9A-Fa-f:.%]+\]|[^\s:/?#@]+):\d{1,5}$/, 'must be HOST:PORT')
        .describe('HOST:PORT of its peer port.'),
    }),
    status: 201,
    response: z.strictObject({
      member: z.strictObject({
        id: z.int(),
        name: z.string(),
        api: z.string(),
        peer: z.string(),
        release: releaseSchema.optional(),
      }),
    }),
    errors: ['MEMBER_EXISTS', 'PEER_UNREACHABLE', 'PEER_REFUSED', ...MEMBER_ERRORS],
  },
  removeMember: {
    route: 'DELETE /v1/cluster/members/{name}',
    isRepeatable: true,
    need: { right: 'operate' },
    summary: 'Remove a member permanently',
    response: nameSchema,
    errors: MEMBER_ERRORS,
  },
  promoteMember: {
    route: 'POST /v1/cluster/members/{name}/promote',
    isRepeatable: true,
    need: { right: 'operate' },
    summary: 'Promote a learner to voter now',
    response: nameSchema,
    errors: MEMBER_ERRORS,
  },
  transferLeadership: {
    route: 'POST /v1/cluster/leader',
    isRepeatable: true,
    need: { right: 'operate' },
    summary: 'Transfer leadership',
    body: z.strictObject({
      name: z
        .string()
        .min(1)
        .max(NAME_CHARS_MAX)
        .nullish()
        .describe('Default: the most up-to-date member.'),
    }),
    response: z.strictObject({ leader: z.string() }),
    errors: MEMBER_ERRORS,
  },
  getAuthority: {
    route: 'GET /v1/authority',
    need: 'open',
    summary: 'Get the certificate of the cluster authority',
    response: z.strictObject({ certificate: z.string(), fingerprint: z.string() }),
  },
  enrol: {
    route: 'POST /v1/enrolments',
    need: { right: 'enrol' },
    isInternal: true,
    summary: 'Issue or renew the certificate of a gateway',
    // The certificate authority validates it, as it does for nodes on the peer port.
    body: z.unknown(),
    status: 201,
    response: z.strictObject({ certificate: z.string(), authority: z.string() }),
    errors: ['TOKEN_USED_UP'],
  },
  getSnapshot: {
    route: 'GET /v1/snapshot',
    need: { right: 'operate' },
    isOpenEnded: true,
    summary: 'Save all data of the cluster in one file',
    query: READ_QUERY,
    response: { mediaTypes: ['application/octet-stream'] },
    errors: ['OVERLOADED'],
  },
  issueToken: {
    ...WRITE,
    route: 'POST /v1/tokens/{name}/issue',
    need: { right: 'write', kind: 'Token' },
    summary: 'Create a token, and return it once',
    body: z.strictObject({
      spec: documentedAs(
        'TokenRequest',
        z.looseObject({ hash: setByNode, lastFour: setByNode, enrolled: setByNode }),
      ),
    }),
    status: 201,
    response: z.strictObject({
      kind: z.literal('Token'),
      name: z.string(),
      revision: revisionSchema,
      ...WRITE_OUTCOME,
      token: z.string().optional().describe('Shown here once, and never again.'),
    }),
    errors: ['INVALID_DEFINITION', 'REVISION_CONFLICT', 'SECRET_SHOWN_ONCE'],
  },
})

/** Calls about the node that responds. */
export const NODE = defineContracts('Node', {
  getSession: {
    route: 'GET /v1/session',
    need: 'open',
    summary: 'Get the identity and permissions of the caller',
    response: callerInfoSchema,
  },
  getIndex: {
    route: 'GET /',
    need: 'open',
    isLenient: true,
    summary: 'Find the console and the API. Browsers are redirected to the console',
    response: z.strictObject({
      name: z.literal('Raftway'),
      version: z.string(),
      console: z.string().optional().describe('The path of the web console, if the node has one.'),
      openapi: z.string().describe('The path of the document that describes all calls.'),
      cluster: z.string().describe('The path of the status of the cluster.'),
      apis: z.string().describe('The path of the list of APIs.'),
    }),
  },
  getHealth: {
    route: 'GET /healthz',
    need: 'open',
    isLenient: true,
    summary: 'Check whether the process is running',
    response: z.strictObject({ status: z.literal('up'), version: z.string() }),
  },
  getReadiness: {
    route: 'GET /readyz',
    need: 'open',
    isLenient: true,
    summary: 'Check whether the node is in sync with the cluster',
    response: z.strictObject({ status: z.literal('ready'), revision: revisionSchema }),
    otherResponses: {
      503: z.strictObject({
        status: z.literal('not ready'),
        reason: z.string(),
        revision: revisionSchema,
      }),
    },
  },
  getMetrics: {
    route: 'GET /metrics',
    need: { right: 'metrics' },
    isLenient: true,
    summary: 'Read the metrics of the node, as Prometheus text',
    response: { mediaTypes: ['text/plain'] },
  },
  getOpenApi: {
    route: 'GET /openapi.json',
    need: 'open',
    summary: 'Read this document',
    response: z.looseObject({ openapi: z.string() }),
  },
})

/** The cluster, as one node sees it. */
export type Cluster = ResponseOf<typeof CLUSTER.getCluster>
/** A member of the cluster. */
export type Member = Cluster['members'][number]
/** The identity and the permissions of a caller. */
export type CallerInfo = ResponseOf<typeof NODE.getSession>

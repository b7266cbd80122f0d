import { z } from 'zod'
import { READ_QUERY, revisionSchema, WRITE_OUTCOME, timeSchema, WRITE } from '#shared/api/common.ts'
import { defineContracts, type Frozen, type ResponseOf } from '#shared/api/contract.ts'
import { FROM_GATEWAY } from '#shared/api/gateways.ts'
import { nameSchema } from '#shared/schemas/common.ts'

/** Requests in one response of the approval queue. @limit Developer portal */
export const PORTAL_REQUESTS_MAX = 1_000

/** Text from a visitor. The leader checks it, and refuses it with a message for the visitor. */
const typed = z.string().max(8_192)

/** A change of an account. `revision` is that of the account that the developer saw, so a repeated form changes nothing. */
const change = { session: typed, revision: z.int() }

const actionSchema = z.discriminatedUnion('type', [
  /** `proof` identifies a proof of work that the gateway has verified. */
  z.strictObject({ type: z.literal('send-code'), email: typed, proof: z.string().min(1).max(128) }),
  /** The form of API Umbrella. `details` become metadata of the Consumer. */
  z.strictObject({
    type: z.literal('send-form'),
    email: typed,
    details: z.strictObject({
      firstName: typed,
      lastName: typed,
      website: typed,
      note: typed,
      source: typed,
    }),
  }),
  z.strictObject({ type: z.literal('confirm'), ticket: typed, code: typed }),
  /** The ID token of a login at the OpenID provider. The leader verifies it. No larger one fits into the cookies of `oidc`. */
  z.strictObject({ type: z.literal('openid'), idToken: z.string().max(16_384) }),
  z.strictObject({ type: z.literal('log-out'), session: typed }),
  z.strictObject({ type: z.literal('show'), session: typed }),
  z.strictObject({
    type: z.literal('choose-plan'),
    ...change,
    plan: typed,
    acceptsTerms: z.boolean(),
    note: typed,
  }),
  /** An empty name is replaced by a generated one. */
  z.strictObject({ type: z.literal('create-key'), ...change, key: typed }),
  /** A rotated key stays valid for the grace period. A replaced one ends at once. */
  z.strictObject({
    type: z.enum(['rotate-key', 'replace-key', 'revoke-key']),
    ...change,
    key: typed,
  }),
  z.strictObject({ type: z.literal('delete-account'), ...change }),
])

const accountSchema = z.strictObject({
  /** The name of the Consumer. */
  clientId: z.string(),
  email: z.string(),
  /** 0 until the developer has chosen a Plan. */
  revision: z.int(),
  plans: z.array(z.string()),
  /** The Plans that do not exist, among those that the developer has, has requested or is offered. They allow nothing. */
  missingPlans: z.array(z.string()),
  /** The Plan that waits for approval. */
  pending: z.string().nullable(),
  /** False if an operator has assigned a Plan that the portal does not offer. */
  mayChoosePlan: z.boolean(),
  /** An operator has disabled the Consumer, or it has expired. It can only revoke keys. */
  isSuspended: z.boolean(),
  keys: z.array(
    z.strictObject({
      name: z.string(),
      lastFour: z.string().nullable(),
      createdAt: z.string().nullable(),
      expiresAt: z.string().nullable(),
      isValid: z.boolean(),
    }),
  ),
})

const usageSchema = z.strictObject({
  quotas: z.array(
    z.strictObject({
      name: z.string(),
      /** Set if each key has its own count. */
      key: z.string().nullable(),
      /** Set if it counts money. */
      currency: z.string().optional(),
      limit: z.number(),
      used: z.number(),
      endsAt: z.string().nullable(),
    }),
  ),
  /** Of the last 30 days. Null if the cluster keeps no access records, or cannot read them now. */
  traffic: z
    .strictObject({
      /** A node did not respond, so requests may be missing. */
      isPartial: z.boolean(),
      /** Only days with requests, oldest first. `day` is `2026-01-31`, in UTC. */
      days: z.array(z.strictObject({ day: z.string(), requests: z.int() })),
      /** The latest responses with a status of 400 or more, newest first. */
      errors: z.array(
        z.strictObject({
          time: z.string(),
          method: z.string(),
          path: z.string(),
          status: z.int(),
          code: z.string().nullable(),
          requestId: z.string().nullable(),
        }),
      ),
    })
    .nullable(),
})

const resultSchema = z.discriminatedUnion('type', [
  /** `message` is a sentence for the visitor. 401: the session is not valid. */
  z.strictObject({ type: z.literal('refused'), status: z.int(), message: z.string() }),
  /** `isPaused`: a cap is reached, so only an address with an account gets the mail. */
  z.strictObject({ type: z.literal('sent'), ticket: z.string(), isPaused: z.boolean() }),
  /** The session has ended. */
  z.strictObject({ type: z.literal('ended') }),
  z.strictObject({
    type: z.literal('account'),
    account: accountSchema,
    /** Only for `show`. */
    usage: usageSchema.optional(),
    /** After a login: the value of the cookie. */
    session: z.string().optional(),
    /** A new key. It works on gateways that serve `account.revision`. */
    secret: z.string().optional(),
  }),
])

const DECISION = {
  ...WRITE,
  need: { right: 'write', kind: 'Consumer' },
  response: z.strictObject({
    kind: z.literal('Consumer'),
    name: z.string(),
    revision: revisionSchema,
    ...WRITE_OUTCOME,
  }),
  errors: ['DEFINITION_NOT_FOUND', 'REVISION_CONFLICT'],
} as const

/** The calls of developer portals. */
export const PORTAL = defineContracts('Developer portal', {
  listPortalRequests: {
    route: 'GET /v1/portal/requests',
    need: { right: 'read', kind: 'Consumer' },
    summary: 'List the developers who wait for the approval of a Plan, oldest first',
    query: READ_QUERY,
    response: z.strictObject({
      items: z.array(
        z.strictObject({
          consumer: z.string(),
          portal: z.string().describe('The API that serves the portal.'),
          email: z.string(),
          plan: z.string(),
          note: z.string().describe('What the developer wrote about their use. Not verified.'),
          requestedAt: timeSchema,
        }),
      ),
      count: z.int().describe(`All requests. At most ${PORTAL_REQUESTS_MAX} are listed.`),
    }),
  },
  approvePortalRequest: {
    ...DECISION,
    route: 'POST /v1/portal/requests/{name}/approve',
    summary: 'Give a developer the Plan that they requested, and notify them by mail',
    body: z.strictObject({
      plan: nameSchema.optional().describe('Fail unless the request is still for this Plan.'),
    }),
  },
  rejectPortalRequest: {
    ...DECISION,
    route: 'POST /v1/portal/requests/{name}/reject',
    summary: 'Decline the request of a developer, and notify them by mail',
    body: z.strictObject({
      plan: nameSchema.optional().describe('Fail unless the request is still for this Plan.'),
    }),
  },
  visitPortal: {
    ...FROM_GATEWAY,
    route: 'POST /v1/gateways/{name}/portal',
    summary: 'Carry out what a visitor of a portal asks for',
    body: z.strictObject({
      /** The API that serves the portal. */
      api: nameSchema,
      /** The visitor's IP address. */
      client: z.string().max(64),
      action: actionSchema,
    }),
    response: resultSchema,
    errors: ['WRITE_UNCERTAIN'],
  },
})

/** What a gateway asks of the leader for a visitor. */
export type Action = Frozen<z.output<typeof actionSchema>>
export type Result = ResponseOf<typeof PORTAL.visitPortal>
/** An account as its developer sees it. */
export type Account = Frozen<z.output<typeof accountSchema>>
export type Usage = Frozen<z.output<typeof usageSchema>>

import { z } from 'zod'

// The parts of node responses that commands rely on. The schemas are loose: a newer node may send more, and `-o json`
// shows it.

const definition = z.looseObject({
  kind: z.string(),
  name: z.string(),
  labels: z.record(z.string(), z.string()).optional(),
  spec: z.unknown(),
  revision: z.number(),
  createdRevision: z.number().optional(),
})

/** One definition. */
export const definitionResponse = definition
/** One page of a list. `cursor` leads to the next one. */
export const listResponse = z.looseObject({
  items: z.array(definition),
  cursor: z.string().nullish(),
})
/** Every definition at a revision. */
export const configResponse = z.looseObject({
  revision: z.number(),
  definitions: z.array(definition),
})

/** How many gateways have applied a write. */
export const rolloutResponse = z.looseObject({
  revision: z.number(),
  gateways: z.number(),
  applied: z.number(),
  behind: z.array(
    z.looseObject({
      name: z.string(),
      revision: z.number().nullish(),
      reason: z.string().nullish(),
    }),
  ),
})

/** The result of a write. `results` omits unchanged definitions. */
export const writeResponse = z.looseObject({
  revision: z.number(),
  results: z
    .array(
      z.looseObject({
        op: z.enum(['put', 'delete']),
        kind: z.string(),
        name: z.string(),
        created: z.boolean().optional(),
      }),
    )
    .optional(),
  rollout: rolloutResponse.optional(),
})

const alarms = z.array(z.looseObject({ name: z.string(), reason: z.string(), since: z.string() }))

const regained = z.looseObject({
  consumer: z.string().optional(),
  secret: z.string().optional(),
  key: z.string().optional(),
  username: z.string().optional(),
  keyId: z.string().optional(),
  certificate: z.string().optional(),
  subject: z.string().optional(),
})

/**
 * The result of a rollback. `access` lists credentials that work again, and `shutOut` those that no longer work.
 * `withheld` lists those that `--access` would restore.
 */
export const rollbackResponse = writeResponse.extend({
  access: z.array(regained).nullish(),
  shutOut: z.array(regained).optional(),
  withheld: z.array(regained).optional(),
})

/** The result of a delete. */
export const deleteResponse = z.looseObject({
  revision: z.number(),
  rollout: rolloutResponse.optional(),
})

/** The control plane, as seen by one node. */
export const clusterResponse = z.looseObject({
  clusterId: z.string(),
  node: z.string(),
  leader: z.string().nullable(),
  term: z.number(),
  commitIndex: z.number(),
  appliedIndex: z.number(),
  revision: z.number(),
  members: z.array(
    z.looseObject({
      name: z.string(),
      role: z.enum(['voter', 'learner']),
      state: z.string(),
      api: z.string(),
      peer: z.string(),
      matchIndex: z.number(),
      /**
       * Milliseconds since the responding node last heard from the member. Null for itself, and for a member that it
       * never heard.
       */
      lastHeardMs: z.number().nullish(),
      healthy: z.boolean(),
      version: z.string().nullish(),
      featureLevel: z.number().nullish(),
      /** Whether its API requires tokens: on, off. */
      auth: z.string().nullish(),
      disk: z.string().nullish(),
      sameConfig: z.boolean().nullish(),
      alarms: alarms.optional(),
      /** The backups that it makes by itself. */
      backup: z
        .looseObject({
          to: z.string(),
          last: z.looseObject({ at: z.string() }).nullish(),
          failure: z.looseObject({ since: z.string(), reason: z.string() }).nullish(),
        })
        .nullish(),
    }),
  ),
})

/** The node that was added. */
export const memberResponse = z.looseObject({ member: z.looseObject({ name: z.string() }) })
/** The leader after a transfer. */
export const leaderResponse = z.looseObject({ leader: z.string() })

/** Known gateways, and the revisions that they have applied. */
export const gatewaysResponse = z.looseObject({
  items: z.array(
    z.looseObject({
      name: z.string(),
      node: z.string(),
      token: z.string().nullish(),
      connected: z.boolean(),
      revision: z.number().nullish(),
      /** The cluster whose config the gateway serves, if it is not the one that was asked. */
      otherCluster: z.string().nullish(),
      behind: z.number().nullish(),
      lastReportMs: z.number().nullish(),
      version: z.string().nullish(),
      /** `serving` or `stopped`, from the last report. */
      status: z.string().nullish(),
      workers: z.number().nullish(),
      quarantined: z
        .array(z.looseObject({ kind: z.string(), name: z.string(), reason: z.string() }))
        .nullish(),
      alarms: alarms.optional(),
      labels: z.record(z.string(), z.string()).nullish(),
    }),
  ),
  cursor: z.string().nullish(),
})

const change = z.looseObject({ op: z.string(), kind: z.string(), name: z.string() })

/** Changes with their authors, newest first. */
export const historyResponse = z.looseObject({
  items: z.array(
    z.looseObject({
      revision: z.number(),
      at: z.union([z.string(), z.number()]),
      author: z.string().nullish(),
      message: z.string().nullish(),
      changes: z.array(change),
    }),
  ),
  /** The next page has revisions before this one. */
  cursor: z.number().nullish(),
})

/** The differences between two revisions. */
export const diffResponse = z.looseObject({
  from: z.number(),
  to: z.number(),
  changes: z.array(
    z.looseObject({
      op: z.enum(['added', 'changed', 'removed']),
      kind: z.string(),
      name: z.string(),
      before: definition.nullish(),
      after: definition.nullish(),
    }),
  ),
})

const candidate = z.looseObject({
  api: z.string(),
  route: z.number(),
  host: z.string(),
  match: z.string(),
  path: z.string(),
  reason: z.string(),
})

/** The names are missing if the caller may not see them. */
const stricterRoute = z.looseObject({
  api: z.string().optional(),
  route: z.number().optional(),
  path: z.string().optional(),
  ambiguousPaths: z.string(),
})

/** The decision for one request. Same shape as `Explanation` in shared/routing/types.ts. */
export const explainResponse = z.looseObject({
  matched: candidate
    .extend({
      /** The decision in an internal Api. */
      get next() {
        return explainResponse.optional()
      },
      upstream: z.string(),
      targetPath: z.string(),
      targetQuery: z.string().optional(),
      targetMethod: z.string().optional(),
      response: z.object({ plugin: z.string(), status: z.int().optional() }).optional(),
      settings: z.array(
        z.looseObject({
          name: z.string(),
          from: z.array(z.string()),
          off: z.boolean().optional(),
        }),
      ),
      mcp: z
        .looseObject({
          method: z.string(),
          name: z.string().optional(),
          repeatable: z.boolean(),
          allowed: z.array(z.string()).optional(),
        })
        .optional(),
      stricter: stricterRoute.optional(),
    })
    .nullable(),
  /** True if the caller may not see the matching route. */
  hidden: z.boolean().optional(),
  candidates: z.array(candidate),
})

const streamCandidate = z.looseObject({ stream: z.string(), host: z.string(), reason: z.string() })

/** The decision for one connection. Same shape as `StreamExplanation` in shared/routing/match/explain-stream.ts. */
export const explainStreamResponse = z.looseObject({
  matched: streamCandidate.extend({ port: z.number(), upstream: z.string() }).nullable(),
  hidden: z.boolean().optional(),
  candidates: z.array(streamCandidate),
})

/** A node's health, available before anything else works. */
export const healthResponse = z.looseObject({ version: z.string().optional() })

/** The fields of a `GET /v1/watch` line that `raftway watch` uses. */
export const watchLineResponse = z.discriminatedUnion('type', [
  z.looseObject({ type: z.literal('snapshot'), revision: z.number(), count: z.number() }),
  z.looseObject({ type: z.literal('definition') }),
  z.looseObject({ type: z.literal('snapshot-end'), revision: z.number() }),
  z.looseObject({
    type: z.literal('change'),
    revision: z.number(),
    changes: z.array(
      z.discriminatedUnion('op', [
        z.looseObject({ op: z.literal('put'), definition }),
        z.looseObject({ op: z.literal('delete'), kind: z.string(), name: z.string() }),
      ]),
    ),
  }),
  z.looseObject({ type: z.literal('bookmark'), revision: z.number() }),
  z.looseObject({ type: z.literal('compacted'), revision: z.number() }),
  z.looseObject({ type: z.literal('closed'), reason: z.string() }),
])

/** Any JSON object, for responses that are only printed. */
export const anyResponse = z.looseObject({})

export type DefinitionResponse = z.infer<typeof definitionResponse>
export type WriteResponse = z.infer<typeof writeResponse>
export type Regained = z.infer<typeof regained>
export type Rollout = z.infer<typeof rolloutResponse>
export type ClusterResponse = z.infer<typeof clusterResponse>
export type GatewaysResponse = z.infer<typeof gatewaysResponse>
export type HistoryResponse = z.infer<typeof historyResponse>
export type WatchLineResponse = z.infer<typeof watchLineResponse>

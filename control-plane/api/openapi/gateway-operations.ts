import { z } from 'zod'
import { adoptionSchema } from '../../../shared/protocols/adoption-protocol.ts'
import { countsReportSchema } from '../../../shared/protocols/count-protocol.ts'
import { readingsResponseSchema } from '../../../shared/protocols/reading-protocol.ts'
import {
  renewalCallSchema,
  renewalStateSchema,
} from '../../../shared/protocols/renewal-protocol.ts'
import { usageReportSchema } from '../../../shared/protocols/usage-protocol.ts'
import { alarmsSchema, gatewayReportSchema } from '../../../shared/protocols/watch-protocol.ts'
import { usageBatchSchema } from '../gateways/usage-relay.ts'
import type { Operations } from './operation.ts'
import { anyDefinitionSchema, kindSchema, revisionSchema } from './schemas.ts'

const gatewaysSchema = z.strictObject({
  items: z.array(
    z.strictObject({
      name: z.string(),
      node: z.string().describe('The node that it watches.'),
      token: z.string().nullable().describe('Name of the token that it came with.'),
      connected: z.boolean(),
      revision: revisionSchema.nullable().describe('What it serves.'),
      hash: z.string().nullable(),
      otherCluster: z
        .string()
        .nullable()
        .describe('The id of the cluster whose config it serves, if that is not this cluster.'),
      behind: z.int().nullable().describe('How many revisions it is behind this node.'),
      lastReportMs: z.number().describe('How long ago it last said something.'),
      version: z.string().nullable(),
      workers: z.int().nullable(),
      routes: z.int().nullable(),
      source: z.string().nullable(),
      status: z.string().nullable(),
      quarantined: gatewayReportSchema.shape.quarantined.describe(
        'Definitions that the gateway cannot use, and why.',
      ),
      failing: gatewayReportSchema.shape.failing
        .unwrap()
        .describe('Targets that get no requests from it because they failed.'),
      alarms: alarmsSchema.describe('Its lasting faults, such as a full disk or a failing Sink.'),
      labels: z.record(z.string(), z.string()),
      http: z
        .string()
        .nullable()
        .describe('Host and port on which it takes requests, as this cluster sees it.'),
    }),
  ),
})

/** One line of a watch. Gateways get some others too. */
const watchLineSchema = z.union([
  z.strictObject({ type: z.literal('snapshot'), revision: revisionSchema, count: z.int() }),
  z.strictObject({ type: z.literal('definition'), definition: anyDefinitionSchema }),
  z.strictObject({ type: z.literal('snapshot-end'), revision: revisionSchema, hash: z.string() }),
  z.strictObject({
    type: z.literal('change'),
    revision: revisionSchema,
    hash: z.string(),
    changes: z.array(
      z.union([
        z.strictObject({ op: z.literal('put'), definition: anyDefinitionSchema }),
        z.strictObject({ op: z.literal('delete'), kind: kindSchema, name: z.string() }),
      ]),
    ),
  }),
  z.strictObject({
    type: z.literal('bookmark'),
    revision: revisionSchema,
    stale: z.string().optional().describe('Why this node may miss changes.'),
  }),
  z.strictObject({ type: z.literal('compacted'), revision: revisionSchema }),
  z.strictObject({ type: z.literal('closed'), code: z.string(), reason: z.string() }),
])

const totalsSchema = z.strictObject({
  totals: z.array(
    z.strictObject({
      consumer: z.string(),
      quota: z.string(),
      startMs: z.int(),
      used: z.int(),
    }),
  ),
})

const countsSchema = z.strictObject({
  seed: z.array(z.int()).nullable(),
  counts: countsReportSchema.shape.counts,
})

/** Gateways, and the calls that they make themselves. */
export const GATEWAY_OPERATIONS: Operations = {
  'GET /v1/gateways': {
    id: 'listGateways',
    summary: 'List gateways, and which revision each serves',
    tag: 'Gateways',
    answers: { 200: gatewaysSchema },
  },
  'DELETE /v1/gateways/{name}': {
    id: 'forgetGateway',
    summary: 'Remove a disconnected gateway from the list, and free its name for other tokens',
    tag: 'Gateways',
    answers: { 200: z.strictObject({ name: z.string() }) },
    errors: ['GATEWAY_NOT_FOUND', 'GATEWAY_CONNECTED'],
  },
  'POST /v1/gateways/{name}/confirm': {
    id: 'confirmGateway',
    summary: 'Let a gateway that serves the config of another cluster switch to this cluster',
    tag: 'Gateways',
    answers: { 200: z.strictObject({ name: z.string() }) },
    errors: ['GATEWAY_NOT_FOUND', 'GATEWAY_NOT_CONNECTED'],
  },
  'GET /v1/watch': {
    id: 'watch',
    summary: 'Get every change as it is committed: one line of JSON each, without end',
    tag: 'Config',
    query: {
      from: revisionSchema
        .optional()
        .describe('Only changes after this revision. Without it, all definitions come first.'),
      gateway: z
        .string()
        .optional()
        .describe('For gateways: their name. They tell their labels as `label.NAME=VALUE`.'),
    },
    answers: { 200: { type: 'application/x-ndjson', schema: watchLineSchema } },
    errors: ['OVERLOADED', 'STOPPING'],
  },
  'POST /v1/gateways/{name}/report': {
    id: 'reportGateway',
    summary: 'Gateways say which revision they serve',
    tag: 'Gateways',
    body: gatewayReportSchema,
    answers: { 204: null },
  },
  'POST /v1/gateways/{name}/enrolment': {
    id: 'enrolGateway',
    summary: 'Tie the token of a gateway to its name',
    tag: 'Gateways',
    answers: { 200: z.strictObject({ gateway: z.string() }) },
    errors: ['TOKEN_USED_UP'],
  },
  'POST /v1/gateways/{name}/usage': {
    id: 'reportUsage',
    summary: 'Gateways say what was used of quotas, and get the totals',
    tag: 'Gateways',
    body: usageReportSchema,
    answers: { 200: totalsSchema },
    errors: ['WRITE_UNCERTAIN', 'FEATURE_UNAVAILABLE'],
  },
  'POST /v1/usage-reports': {
    id: 'relayUsage',
    summary: 'Nodes pass the usage reports of many gateways to the leader',
    tag: 'Gateways',
    body: usageBatchSchema,
    answers: { 200: z.strictObject({ responses: z.array(totalsSchema) }) },
    errors: ['WRITE_UNCERTAIN', 'FEATURE_UNAVAILABLE'],
  },
  'POST /v1/gateways/{name}/adoptions': {
    id: 'adoptKey',
    summary:
      'Gateways have a key stored that an old gateway accepts: see `adopt` of the plugin key-auth',
    tag: 'Gateways',
    body: adoptionSchema,
    answers: {
      200: z.strictObject({
        revision: z
          .int()
          .nullable()
          .describe('Gateways with this revision know the key. Null: it was revoked here.'),
      }),
    },
    errors: ['INVALID_DEFINITION', 'WRITE_UNCERTAIN', 'FEATURE_UNAVAILABLE'],
  },
  'POST /v1/gateways/{name}/renewals': {
    id: 'renewSession',
    summary: 'Gateways agree on which of them renews a session of the plugin oidc',
    tag: 'Gateways',
    body: renewalCallSchema,
    answers: { 200: renewalStateSchema },
    errors: ['WRITE_UNCERTAIN'],
  },
  'POST /v1/gateways/{name}/counters': {
    id: 'exchangeCounters',
    summary: 'Gateways tell each other what they counted of shared rate limits',
    tag: 'Gateways',
    body: countsReportSchema,
    answers: { 200: countsSchema },
  },
  'POST /v1/gateways/{name}/readings': {
    id: 'sendReadings',
    summary: 'Gateways answer how counters of rate limits stand',
    tag: 'Gateways',
    body: readingsResponseSchema,
    answers: { 200: z.strictObject({}) },
  },
}

import { z } from 'zod'
import { momentSchema, nameSchema } from '../schemas/common.ts'
import { SUBJECT_CHARS_MAX, URL_CHARS_MAX } from '../base/bounds.ts'
import { COMPARED_PER_PAGE_MAX } from '../protocols/comparison-protocol.ts'
import { kindSchema, revisionSchema, WRITE, WRITE_ERRORS, writtenManySchema } from './common.ts'
import { defineContracts, type Frozen } from './contract.ts'
import { FROM_GATEWAY } from './gateways.ts'

const KEY_CHARS_MAX = 200

const revocationSchema = z.strictObject({
  consumer: nameSchema,
  revision: revisionSchema.describe('The revision of the Consumer that was compared.'),
  credential: z
    .strictObject({
      type: z.enum(['keys', 'basic', 'hmac', 'certificates', 'subjects']),
      id: z
        .string()
        .max(SUBJECT_CHARS_MAX + URL_CHARS_MAX + 1)
        .describe('The name, user name, key id, fingerprint, or subject and issuer.'),
    })
    .optional()
    .describe('Omitted: the whole Consumer.'),
  action: z.enum(['revoke', 'disable', 'expire']),
  expiresAt: momentSchema.optional().describe('For `expire`. An earlier expiry stays.'),
})

const differenceSchema = z.strictObject({
  effect: z
    .enum(['lost', 'revived', 'reverted', 'updated'])
    .describe(
      '`lost`: only the gateway has it. `revived`: only the backup has it. `reverted`: the version of the backup replaces that of the gateway. `updated`: it was written in this cluster.',
    ),
  get kind() {
    return kindSchema()
  },
  name: z.string(),
})

/** Calls for gateways that serve the config of another cluster, for example after a restore. */
export const CONFIRMATION = defineContracts('Gateways', {
  compareGateway: {
    route: 'POST /v1/gateways/{name}/compare',
    isRepeatable: true,
    need: { right: 'operate' },
    summary: 'List what would change on a gateway that waits for a confirmation',
    query: {
      after: z.string().max(KEY_CHARS_MAX).default('').describe('`next` of the previous page.'),
    },
    response: z.strictObject({
      isRestored: z.boolean().describe('This cluster was restored or recovered.'),
      differences: z.array(differenceSchema),
      revocations: z
        .array(
          revocationSchema.extend({
            groups: z.array(z.string()).describe('All groups in which the Consumer is valid.'),
          }),
        )
        .describe(
          'The access that the backup grants, and the gateway does not. Gateways are not trusted: review the list.',
        ),
      next: z.string().nullable().describe('Null on the last page.'),
    }),
    errors: ['GATEWAY_NOT_FOUND', 'GATEWAY_NOT_CONNECTED'],
  },
  repeatRevocations: {
    ...WRITE,
    route: 'POST /v1/repeated-revocations',
    need: { right: 'operate' },
    summary: 'Repeat revocations from a comparison. This can only remove access',
    body: z.strictObject({ revocations: z.array(revocationSchema).min(1) }),
    response: writtenManySchema,
    errors: ['DEFINITION_NOT_FOUND', ...WRITE_ERRORS],
  },
  confirmGateway: {
    route: 'POST /v1/gateways/{name}/confirm',
    isRepeatable: true,
    need: { right: 'operate' },
    summary: 'Let a gateway that serves the config of another cluster switch to this cluster',
    response: z.strictObject({ name: z.string() }),
    errors: ['GATEWAY_NOT_FOUND', 'GATEWAY_NOT_CONNECTED'],
  },
  reportDifferences: {
    ...FROM_GATEWAY,
    route: 'POST /v1/gateways/{name}/differences',
    summary: 'Report how the config of a gateway differs from that of the cluster',
    body: z.strictObject({
      ask: z.uuid(),
      served: z.strictObject({
        clusterId: z.string().max(64).nullable(),
        revision: revisionSchema,
      }),
      differences: z
        .array(
          z.strictObject({
            kind: z.string().max(64),
            name: nameSchema,
            isServed: z.boolean(),
            spec: z.unknown().optional(),
          }),
        )
        .max(COMPARED_PER_PAGE_MAX),
      next: z.string().max(KEY_CHARS_MAX).nullable(),
    }),
    response: z.strictObject({}),
  },
})

/** A change that removes access from a Consumer. */
export type ConsumerRevocation = Frozen<z.output<typeof revocationSchema>>
/** What a confirmation does to a definition on a gateway. */
export type Difference = Frozen<z.output<typeof differenceSchema>>

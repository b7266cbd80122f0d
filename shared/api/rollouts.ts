import { z } from 'zod'
import { rolloutOptionsSchema, shownRolloutSchema } from '../definitions/rollout.ts'
import { READ_QUERY, timeSchema, WRITE, WRITE_ERRORS, writtenManySchema } from './common.ts'
import { transactionSchema } from './config.ts'
import { defineContracts, type Frozen } from './contract.ts'

const statusSchema = z.strictObject({
  id: z.string().describe('The revision that started the rollout.'),
  ...shownRolloutSchema.shape,
  startedAt: timeSchema,
  canaries: z.array(z.string()).describe('The gateways that serve the change, or last did.'),
  revision: z.int().describe('The revision of its last step, or the one that ended it.'),
})

/** A rollout as the admin API shows it. */
export type RolloutStatus = Frozen<z.output<typeof statusSchema>>

const WRITTEN = writtenManySchema.omit({ id: true }).shape

const ENDING = {
  ...WRITE,
  need: { right: 'write' },
  body: z.strictObject({}),
  response: statusSchema.extend(WRITTEN),
  errors: ['DEFINITION_NOT_FOUND', 'ROLLOUT_ENDED', ...WRITE_ERRORS],
} as const

/** Calls that send a change to some gateways before all get it. */
export const ROLLOUTS = defineContracts('Rollouts', {
  startRollout: {
    ...WRITE,
    route: 'POST /v1/rollouts',
    need: { right: 'write' },
    summary:
      'Roll out a transaction in steps. If it has nothing to stage, it is written at once, and the response has no `id`',
    body: transactionSchema.extend(rolloutOptionsSchema.shape),
    response: statusSchema.partial().extend(WRITTEN),
    errors: ['DEFINITION_NOT_FOUND', ...WRITE_ERRORS],
  },
  listRollouts: {
    route: 'GET /v1/rollouts',
    need: { right: 'read', kind: 'Rollout' },
    summary: 'List running and recent rollouts, newest first',
    query: READ_QUERY,
    response: z.strictObject({ items: z.array(statusSchema) }),
  },
  getRollout: {
    route: 'GET /v1/rollouts/{id}',
    need: { right: 'read', kind: 'Rollout' },
    summary: 'Read the progress of a rollout',
    query: READ_QUERY,
    response: statusSchema,
    errors: ['DEFINITION_NOT_FOUND'],
  },
  promoteRollout: {
    ...ENDING,
    route: 'POST /v1/rollouts/{id}/promote',
    summary: 'Skip the remaining steps of a rollout, and send its change to all gateways',
  },
  abortRollout: {
    ...ENDING,
    route: 'POST /v1/rollouts/{id}/abort',
    summary: 'Withdraw the change of a rollout',
  },
})

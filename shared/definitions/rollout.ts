import { z } from 'zod'
import { groupsSchema, nameSchema } from '../schemas/common.ts'
import { durationSchema } from '../schemas/duration-schema.ts'
import { COMPARED_STATUSES } from '../records/outcome.ts'

const STEPS_MAX = 10
const BAKE_MS_MAX = 24 * 3_600_000
const BAKE_MS_DEFAULT = 120_000

/** How a change is rolled out. */
export const rolloutOptionsSchema = z.strictObject({
  steps: z
    .array(z.int().min(1).max(100))
    .min(1)
    .max(STEPS_MAX)
    .refine(
      (steps) => steps.every((each, at) => each > (steps[at - 1] ?? 0)),
      'must increase, such as 10, 50',
    )
    .describe('The percentages of the affected gateways that get the change before all do.'),
  bakeMs: z
    .int()
    .min(0)
    .max(BAKE_MS_MAX)
    .default(BAKE_MS_DEFAULT)
    .describe('The shortest duration of each step.'),
  expect: z
    .array(
      // Generators of clients reject an enum that mixes numbers and strings.
      z.union([
        z.literal(COMPARED_STATUSES.filter((each) => typeof each === 'number')),
        z.enum(COMPARED_STATUSES.filter((each) => typeof each === 'string')),
      ]),
    )
    .max(COMPARED_STATUSES.length)
    .default([])
    .describe('Statuses that the change is meant to cause more often.'),
  ifUnknown: z
    .enum(['wait', 'proceed'])
    .default('wait')
    .describe('What a step does if there are too few requests to judge it.'),
})

export type RolloutOptions = z.output<typeof rolloutOptionsSchema>

/** `rollout` in Defaults. */
export const rolloutRuleSchema = z.strictObject({
  steps: rolloutOptionsSchema.shape.steps,
  bake: durationSchema(0, BAKE_MS_MAX).describe('The shortest duration of each step.'),
  ifUnknown: z
    .enum(['wait', 'proceed'])
    .optional()
    .describe('What a step does if there are too few requests to judge it. Default wait.'),
  groups: groupsSchema.optional().describe('The gateway groups that require steps. Omitted: all.'),
})

export type RolloutRule = z.output<typeof rolloutRuleSchema>

/** The fields of a rollout that the admin API shows. */
export const shownRolloutSchema = z.strictObject({
  ...rolloutOptionsSchema.shape,
  state: z.enum(['running', 'promoted', 'halted', 'aborted']),
  step: z.int().min(0).describe('The current or last step, from 1. 0 until gateways are chosen.'),
  reason: z.string().nullable().describe('Why it has ended, or what it is waiting for.'),
  groups: z.array(z.string()).describe('The gateway groups that the change affects.'),
  gateways: z.int().min(0).describe('The number of gateways in these groups.'),
  changes: z
    .array(z.strictObject({ op: z.enum(['put', 'delete']), kind: z.string(), name: z.string() }))
    .describe('The first 100 staged changes.'),
  author: z.string(),
  message: z.string().nullable(),
})

/** The replicated state of a rollout. Its name is the revision that started it. */
export const rolloutSpecSchema = shownRolloutSchema.extend({
  startedAtMs: z.int().describe('Milliseconds since 1970.'),
  startedWith: z
    .strictObject({ token: z.string(), digest: z.string() })
    .nullish()
    .describe(
      'The author’s token, and a digest of its permissions. The rollout halts when it ends. Null: the author needed none.',
    ),
  canaries: z
    .array(z.strictObject({ name: z.string(), instance: z.string() }))
    .describe('The gateway processes that serve the change.'),
  stopped: z
    .array(z.string())
    .optional()
    .describe('The instances of the canaries that have stopped as planned in this step.'),
  requiredIn: z
    .array(z.string())
    .optional()
    .describe('The groups of `rollout` in Defaults, if that has started the rollout.'),
  apis: z
    .array(z.string())
    .nullable()
    .describe('The APIs whose requests the change can affect. Null: all.'),
  isNew: z.boolean().describe('None of these APIs existed before.'),
  needs: z
    .record(z.string(), z.array(z.string()))
    .describe('Definitions that only the change refers to, and the groups that need them.'),
})

export type RolloutSpec = z.output<typeof rolloutSpecSchema>

/** One operation of a running rollout. */
export const stagedChangeSpecSchema = z.strictObject({
  rollout: z.string().describe('The id of the rollout.'),
  groups: z.array(z.string()).describe('The gateway groups whose canaries apply it.'),
  op: z
    .enum(['put', 'delete', 'leave'])
    .describe('`leave`: the definition moves to other groups than these.'),
  definition: z
    .looseObject({ kind: z.string(), name: nameSchema })
    .describe('The new definition. Only its kind and name, unless `op` is `put`.'),
})

export type StagedChangeSpec = z.output<typeof stagedChangeSpecSchema>

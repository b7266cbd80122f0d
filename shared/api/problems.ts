import { z } from 'zod'
import { timeSchema } from './common.ts'
import { defineContracts, type ResponseOf } from './contract.ts'

const problemSchema = z.strictObject({
  code: z.string().describe('A stable name, such as `SERVICE_DOWN`.'),
  severity: z
    .enum(['error', 'warning', 'info'])
    .describe(
      '`error` needs action now. `warning` is a risk, or the effect of an error. `info` is work in progress.',
    ),
  subject: z
    .string()
    .describe('`Cluster`, `Node/NAME`, `Gateway/NAME`, `Service/NAME`, or `KIND/NAME`.'),
  message: z.string().describe('What is wrong. The reason follows after a colon.'),
  remedy: z.string(),
  related: z
    .array(z.string())
    .optional()
    .describe(
      'The definitions, targets and alarms that are involved. Problems with one cause share an entry.',
    ),
  since: timeSchema.optional().describe('When it began, if that is known.'),
})

/** The list of problems. */
export const PROBLEMS = defineContracts('Cluster', {
  listProblems: {
    route: 'GET /v1/problems',
    need: { right: 'read' },
    summary: 'List the current problems with their remedies, errors first',
    query: {
      about: z
        .string()
        .optional()
        .describe('Only those that involve one of these, such as `Api/shop,Upstream/pets`.'),
    },
    response: z.strictObject({
      items: z.array(problemSchema),
      omitted: z.int().describe('How many more there are. A code has at most 100 items.'),
    }),
  },
})

/** The problems of an installation. */
export type ProblemList = ResponseOf<typeof PROBLEMS.listProblems>
/** A problem of an installation. */
export type Problem = ProblemList['items'][number]

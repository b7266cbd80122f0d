import { z } from 'zod'
import { TARGET_WEIGHT_MAX } from '../../base/bounds.ts'
import { cookieNameSchema, headerNameSchema, keySourceSchema } from '../../schemas/key-source.ts'
import { patternSchema } from '../../schemas/pattern.ts'
import { upstreamSchema } from './upstream.ts'
import { lazy } from '../../base/lazy.ts'

/** Header conditions of one route, and likewise its query conditions. @limit Routing */
export const PREDICATES_PER_ROUTE_MAX = 16
/** Branches of a traffic split. @limit Upstreams */
export const SPLIT_BRANCHES_MAX = 32
/** Mirrors of one route. @limit Upstreams */
const MIRRORS_PER_ROUTE_MAX = 8

const whenSchema = z
  .strictObject({
    headers: z.record(headerNameSchema, patternSchema).optional(),
    cookies: z.record(cookieNameSchema, patternSchema).optional(),
  })
  .refine(({ headers, cookies }) => {
    const count = Object.keys(headers ?? {}).length + Object.keys(cookies ?? {}).length
    return count >= 1 && count <= PREDICATES_PER_ROUTE_MAX
  }, `must specify 1 to ${PREDICATES_PER_ROUTE_MAX} headers and cookies (PREDICATES_PER_ROUTE_MAX)`)

const branchSchema = lazy(() =>
  z.strictObject({
    upstream: upstreamSchema().describe('The name of an Upstream, or its spec.'),
    weight: z
      .int()
      .min(0)
      .max(TARGET_WEIGHT_MAX)
      .optional()
      .describe(
        'The share of requests, relative to the other branches. Default 1, or 0 with `when`.',
      ),
    when: whenSchema
      .optional()
      .describe(
        'Requests that match all of these conditions use this branch, regardless of the weights.',
      ),
  }),
)

/** Splits the requests of one route among several upstreams. */
export const splitSchema = lazy(() =>
  z
    .strictObject({
      branches: z.array(branchSchema()).min(1).max(SPLIT_BRANCHES_MAX),
      on: keySourceSchema
        .optional()
        .describe(
          'Requests with the same value take the same branch. Omitted: the branch is random for each request, or chosen by the address of the client if a branch has `mcp: true`.',
        ),
    })
    .refine(({ branches }) => branches.some(hasWeight), {
      path: ['branches'],
      message: 'one of them must have a weight above 0, for requests that no `when` matches',
    }),
)

const oneMirrorSchema = lazy(() =>
  z.strictObject({
    upstream: upstreamSchema().describe('The name of an Upstream, or its spec.'),
    percent: z
      .number()
      .gt(0)
      .max(100)
      .optional()
      .describe('The share of requests that are copied. Default 100.'),
  }),
)

/** Copies requests to other upstreams. */
export const mirrorSchema = lazy(() =>
  z.union([oneMirrorSchema(), z.array(oneMirrorSchema()).min(1).max(MIRRORS_PER_ROUTE_MAX)]),
)

export type SplitSpec = z.infer<ReturnType<typeof splitSchema>>
export type MirrorSpec = z.infer<ReturnType<typeof mirrorSchema>>

function hasWeight({ weight, when }: z.infer<ReturnType<typeof branchSchema>>): boolean {
  return (weight ?? (when === undefined ? 1 : 0)) > 0
}

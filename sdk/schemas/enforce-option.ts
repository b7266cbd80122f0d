import { z } from 'zod'

/**
 * The option of plugins that limit or validate requests. `gateway/request/phases/unenforced.ts` implements it.
 *
 * @example
 * const schema = z.strictObject({ bytesMax: z.int(), ...enforceOption })
 */
export const enforceOption = {
  enforce: z
    .boolean()
    .optional()
    .describe(
      'false: requests pass, and `wouldRefuse` in the access record contains the code that they would have got. Default true.',
    ),
}

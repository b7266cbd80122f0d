import { z } from 'zod'
import { READ_BODY_BYTES_MAX } from '#shared/base/bounds.ts'
import { typePatternsSchema } from './type-patterns-schema.ts'

/** The options of plugins that read whole bodies. `body-rules.ts` compiles them. */
export const bodyOptions = {
  bodyBytesMax: z
    .int()
    .min(1)
    .max(READ_BODY_BYTES_MAX)
    .optional()
    .describe(
      'The largest body that is read. A larger request gets 413 BODY_TOO_LARGE, a larger response 502 RESPONSE_TOO_LARGE. Default 1 MiB.',
    ),
  responseTypes: typePatternsSchema
    .optional()
    .describe(
      'Read only response bodies with these content types, such as application/json. Others are streamed unchanged, as event streams always are.',
    ),
}

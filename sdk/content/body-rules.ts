import { errorReply, type Reply } from '#gateway/http/reply.ts'
import { isStreamType, typeMatcher } from './type-patterns.ts'

/** The default and the highest `bodyBytesMax` of `script` and `transform`. */
const READ_BODY_BYTES_DEFAULT = 1_024 * 1_024

/** Which bodies a plugin reads. */
export type BodyRules = {
  readonly bytesMax: number
  readonly requestTooLarge: Reply
  readonly responseTooLarge: Reply
  readonly readsResponse: (contentType: string) => boolean
}

type Options = {
  readonly bodyBytesMax?: number | undefined
  readonly responseTypes?: readonly string[] | undefined
}

/** Compiles the options of `body-options.ts`. `plugin` is the name for error messages. */
export function bodyRules(
  plugin: string,
  { bodyBytesMax: bytesMax = READ_BODY_BYTES_DEFAULT, responseTypes }: Options,
): BodyRules {
  const isListed = responseTypes === undefined ? () => true : typeMatcher(responseTypes)
  return {
    bytesMax,
    requestTooLarge: errorReply('BODY_TOO_LARGE.option', { bytesMax, plugin }),
    responseTooLarge: errorReply('RESPONSE_TOO_LARGE.option', { bytesMax, plugin }),
    readsResponse: (type) => !isStreamType(type) && isListed(type),
  }
}

import { HEAD_BYTES_MAX, HEAD_FIELDS_MAX, TARGET_LINE_BYTES_MAX } from '#shared/base/bounds.ts'
import { errorMessage, type ErrorMessage } from '#shared/base/traffic-messages.ts'

/** The size limits of a request head, with the error for each. Created once for all connections. */
export type HeadBounds = {
  /** From the start line to the empty line. */
  readonly headBytesMax: number
  readonly headFieldsMax: number
  readonly targetBytesMax: number
  readonly tooManyFields: Refusal
  readonly longTarget: Refusal
}

export function headBounds(
  bounds: Pick<HeadBounds, 'headBytesMax' | 'headFieldsMax' | 'targetBytesMax'>,
): HeadBounds {
  const { headBytesMax, headFieldsMax, targetBytesMax } = bounds
  const longTarget = errorMessage('TARGET_LINE_TOO_LONG', { bytesMax: targetBytesMax })
  const tooManyFields = errorMessage('HEAD_TOO_LARGE.fields', { fieldsMax: headFieldsMax })
  return { headBytesMax, headFieldsMax, targetBytesMax, tooManyFields, longTarget }
}

export const TOO_LARGE = errorMessage('HEAD_TOO_LARGE.bytes')

/** Limits for responses of targets, and for trailers. */
export const USUAL_BOUNDS = headBounds({
  headBytesMax: HEAD_BYTES_MAX,
  headFieldsMax: HEAD_FIELDS_MAX,
  targetBytesMax: TARGET_LINE_BYTES_MAX,
})

/**
 * Why a message is rejected: it violates RFC 9112, or two parsers could interpret it differently. The connection closes afterwards.
 * The error tells the client what is wrong, but never quotes what it sent.
 */
export type Refusal = ErrorMessage

/** A client began a head and did not finish it in time. */
export const HEAD_TIMEOUT = errorMessage('REQUEST_TIMEOUT')

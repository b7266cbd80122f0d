import type { RequestContext } from '#gateway/request/context.ts'

/** Schemes of Authorization that sign headers: S3 and compatible stores, Azure Storage, and draft-cavage. */
const SIGNING_SCHEME = /^(?:(?:AWS|GOOG|OSS)\d?(?:-\S+)?|SharedKey(?:Lite)?|Signature) /i
/** Presigned URLs of S3 (versions 4 and 2) and Google Cloud Storage. */
const SIGNED_QUERY = /(?:^|&)(?:X-(?:Amz|Goog)-Signature|AWSAccessKeyId)=/i

/**
 * Whether the target gets a signature of the client, which may cover Range, If-None-Match and Accept-Encoding. The signature is not
 * verified, and anyone can add one. So it may turn off an optimization, but never a check.
 */
export function isSignedForTarget({ exchange, internal }: RequestContext): boolean {
  const forwarded = (name: string): string | undefined =>
    internal.requestDropped?.includes(name) === true ? undefined : exchange.header(name)
  return (
    SIGNING_SCHEME.test(forwarded('authorization') ?? '') ||
    forwarded('signature-input') !== undefined ||
    SIGNED_QUERY.test(exchange.query)
  )
}

import { RaftwayError } from '#shared/base/errors.ts'

/** An address of the form `s3://BUCKET/KEY?path-style=true`. */
export type S3Address = {
  readonly bucket: string
  /** A key or a key prefix, without leading or trailing slash. */
  readonly key: string
  /** Whether the bucket is part of the path, as most non-AWS servers require. */
  readonly isPathStyle: boolean
}

/** Whether backups at this address are in S3, and not in a file. */
export function isS3Address(text: string): boolean {
  return text.startsWith('s3://')
}

/** Parses an S3 address. Throws INVALID_REQUEST. */
export function readS3Address(text: string): S3Address {
  const address = parseS3Address(text)
  if (address !== null) return address
  const detail = `${text} must be s3://BUCKET/KEY, with ?path-style=true if the server expects the bucket in the path`
  throw new RaftwayError('INVALID_REQUEST', detail)
}

/** Parses an S3 address. Returns null if the text is not one. */
export function parseS3Address(text: string): S3Address | null {
  const [, bucket, path = '', query = ''] =
    /^s3:\/\/([a-z0-9][a-z0-9.-]{1,61}[a-z0-9])(?:\/([^?]*))?(?:\?(.*))?$/.exec(text) ?? []
  if (bucket === undefined || !['', 'path-style=true', 'path-style=false'].includes(query))
    return null
  return {
    bucket,
    key: path.replace(/^\/+|\/+$/g, ''),
    isPathStyle: query === 'path-style=true',
  }
}

import type * as S3 from '@aws-sdk/client-s3'
import { RaftwayError } from '#shared/base/errors.ts'
import type { S3Address } from './s3-address.ts'

/** The S3 library and a client instance. */
export type OpenedS3 = { readonly s3: typeof S3; readonly client: S3.S3Client }

const opened = new Map<boolean, OpenedS3>()

/**
 * Loads the S3 client. It reads endpoint, region and credentials from the environment, as the AWS tools do. Throws INVALID_REQUEST if
 * the optional package is not installed.
 */
export async function openS3({ isPathStyle }: Pick<S3Address, 'isPathStyle'>): Promise<OpenedS3> {
  const known = opened.get(isPathStyle)
  if (known !== undefined) return known
  const s3 = await import('@aws-sdk/client-s3').catch((cause: unknown) => {
    const detail =
      'backups in S3 need the package @aws-sdk/client-s3: npm install @aws-sdk/client-s3'
    throw new RaftwayError('INVALID_REQUEST', detail, { cause })
  })
  const client = new s3.S3Client({ forcePathStyle: isPathStyle })
  const found = { s3, client }
  opened.set(isPathStyle, found)
  return found
}

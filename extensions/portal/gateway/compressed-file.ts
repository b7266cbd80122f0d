import { hash } from 'node:crypto'
import { promisify } from 'node:util'
import { gzip } from 'node:zlib'
import { reply, type Reply } from 'raftway/plugin'
import { SAFETY_HEADERS, type Visit } from './page.ts'

/** A large text that is compressed once, and sent many times. */
export type CompressedFile = {
  readonly type: string
  readonly hash: string
  readonly plain: Buffer
  readonly gzipped: Buffer
}

/** Compresses a text, outside the worker's thread. `type` is its media type. */
export async function compressFile(type: string, text: string): Promise<CompressedFile> {
  const plain = Buffer.from(text)
  return {
    type,
    hash: hash('sha256', plain).slice(0, 16),
    plain,
    gzipped: await promisify(gzip)(plain),
  }
}

/** Responds with a file, or with 304 if the client has it. */
export function sendFile({ context }: Visit, file: CompressedFile, cacheControl: string): Reply {
  const { exchange } = context
  const headers = {
    ETag: `W/"${file.hash}"`,
    'Cache-Control': cacheControl,
    Vary: 'Accept-Encoding',
    ...SAFETY_HEADERS,
  }
  if (exchange.header('if-none-match')?.includes(`"${file.hash}"`) === true)
    return reply({ status: 304, headers })
  const isGzipped = /\bgzip\b(?!\s*;\s*q=0(\.0*)?\s*(,|$))/i.test(
    exchange.header('accept-encoding') ?? '',
  )
  return reply({
    headers: {
      'Content-Type': `${file.type}; charset=utf-8`,
      'Content-Encoding': isGzipped ? 'gzip' : null,
      ...headers,
    },
    body: isGzipped ? file.gzipped : file.plain,
  })
}

import { hash } from 'node:crypto'
import { promisify } from 'node:util'
import { gzip } from 'node:zlib'
import type { Reply } from '#gateway/plugin.ts'
import { SAFETY_LINES, type Visit } from './page.ts'

/** A large text that is compressed once, and sent many times. */
export type CompressedFile = {
  readonly type: string
  readonly hash: string
  readonly plain: Buffer
  readonly gzipped: Buffer
}

/** Compresses a text, outside the worker's thread. `type` is its media type. */
export async function fileOf(type: string, text: string): Promise<CompressedFile> {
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
  const lines = `ETag: W/"${file.hash}"\r\nCache-Control: ${cacheControl}\r\nVary: Accept-Encoding\r\n${SAFETY_LINES}`
  if (exchange.header('if-none-match')?.includes(`"${file.hash}"`) === true)
    return { status: 304, lines, body: Buffer.alloc(0), code: null }
  const isGzipped = /\bgzip\b(?!\s*;\s*q=0(\.0*)?\s*(,|$))/i.test(
    exchange.header('accept-encoding') ?? '',
  )
  const coding = isGzipped ? 'Content-Encoding: gzip\r\n' : ''
  return {
    status: 200,
    lines: `Content-Type: ${file.type}; charset=utf-8\r\n${coding}${lines}`,
    body: isGzipped ? file.gzipped : file.plain,
    code: null,
  }
}

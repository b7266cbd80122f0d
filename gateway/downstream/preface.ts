import { PREFACE } from '../http/http2/frames.ts'

/** Whether the first `end` bytes of a connection are the HTTP/2 preface. `part`: too few bytes to tell. */
export function prefaceIn(bytes: Buffer, end: number): 'none' | 'part' | 'whole' {
  const length = Math.min(end, PREFACE.length)
  if (PREFACE.compare(bytes, 0, length, 0, length) !== 0) return 'none'
  return length === PREFACE.length ? 'whole' : 'part'
}

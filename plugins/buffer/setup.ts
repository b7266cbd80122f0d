import { RequestState, type Setup } from 'raftway/plugin'
import type plugin from './plugin.ts'

/** Bytes that one worker collects at once for routes with `larger: stream`. Further bodies are streamed. @limit Other plugins */
const COLLECTING_BYTES_MAX = 64 * 1_024 * 1_024

const RESERVED = new RequestState<number>()
let reservedBytes = 0

export const setup: Setup<typeof plugin> = ({ bytesMax, larger }) => {
  const filter = { bytesMax, whole: (body: Buffer) => body }
  if (larger !== 'stream') return { requestBody: () => filter }
  return {
    requestBody(context) {
      const bytes = context.exchange.bodyLength ?? Infinity
      if (bytes > bytesMax || reservedBytes + bytes > COLLECTING_BYTES_MAX) return null
      if (RESERVED.get(context) === undefined) reservedBytes += RESERVED.set(context, bytes)
      return filter
    },
    done(context) {
      reservedBytes -= RESERVED.get(context) ?? 0
    },
  }
}

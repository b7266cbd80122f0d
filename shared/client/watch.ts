import { setTimeout as pause } from 'node:timers/promises'
import { describeError } from '../errors.ts'
import { CLIENT_RETRY_MS, WATCH_LINE_BYTES_MAX } from '../limits.ts'
import { WATCH_FORMAT_HEADER, watchFormatIssue } from '../protocols/watch-format.ts'
import { ApiProblem } from './problem.ts'
import { splitLines } from './split-lines.ts'
import type { Transport } from './transport.ts'
import type { WatchEventOf, WatchOptions } from './watch-events.ts'

/** What a watch needs to know of a definition. */
type Named = { readonly kind: string }

/** A line of `GET /v1/watch`. A newer node may send other types, which are ignored. */
type Line<Definition extends Named> =
  | Exclude<WatchEventOf<Definition>, { type: 'snapshot' | 'bookmark' }>
  | { readonly type: 'snapshot' }
  | { readonly type: 'definition'; readonly definition: Definition }
  | { readonly type: 'snapshot-end'; readonly revision: number; readonly hash: string }
  | { readonly type: 'bookmark'; readonly revision: number; readonly stale?: string }
  | { readonly type: 'closed'; readonly reason: string }

/**
 * Yields every change once and in order, across broken connections and nodes, until `signal` is aborted. Throws ApiProblem if it
 * cannot start, or if a node refuses it later.
 */
export async function* watch<Definition extends Named>(
  transport: Transport,
  { from, signal, onInterrupt }: WatchOptions,
): AsyncGenerator<WatchEventOf<Definition>, void> {
  const isStopped = (): boolean => signal?.aborted === true
  let hasStarted = false
  let isInterrupted = false
  while (!isStopped()) {
    let url = transport.url
    try {
      const lines = await readWatchLines(transport, { from, signal })
      hasStarted = true
      url = transport.url
      for await (const event of readEvents<Definition>(lines)) {
        if (isStopped()) return
        isInterrupted = false
        // A snapshot follows `compacted`.
        if (event.type !== 'compacted') from = event.revision
        yield event
      }
      throw new Error('the node ended it')
    } catch (error) {
      if (isStopped()) return
      if (!hasStarted || isFinal(error)) throw error
      const message = `the watch on ${url} is interrupted: ${describeError(error)}`
      if (!isInterrupted) onInterrupt?.(new Error(message, { cause: error }))
      isInterrupted = true
    }
    transport.moveOn(url)
    await pause(CLIENT_RETRY_MS, null, { signal }).catch(() => {})
  }
}

/** Opens one watch, and returns its lines. Leaving the loop over them closes it. Throws ApiProblem. */
export async function readWatchLines(
  transport: Transport,
  { from, signal }: WatchOptions,
): Promise<AsyncIterable<string>> {
  const call = { route: 'GET /v1/watch', repetition: 'harmless', query: { from }, signal } as const
  const response = await transport.open(call)
  const issue = watchFormatIssue(response.headers[WATCH_FORMAT_HEADER])
  if (issue === null) return splitLines(response, WATCH_LINE_BYTES_MAX)
  response.destroy()
  throw new ApiProblem({ code: 'BAD_ANSWER', status: 200, detail: issue })
}

/** Holds a snapshot back until it is complete, so a broken connection repeats nothing. Throws if another node should take over. */
async function* readEvents<Definition extends Named>(
  lines: AsyncIterable<string>,
): AsyncGenerator<WatchEventOf<Definition>> {
  let compacted: WatchEventOf<Definition> | null = null
  let definitions: Definition[] = []
  for await (const text of lines) {
    const line: Line<Definition> = JSON.parse(text)
    switch (line.type) {
      case 'compacted':
        compacted = line
        break
      case 'snapshot':
        definitions = []
        break
      case 'definition':
        definitions.push(line.definition)
        break
      case 'snapshot-end':
        if (compacted !== null) yield compacted
        yield { type: 'snapshot', revision: line.revision, hash: line.hash, definitions }
        compacted = null
        definitions = []
        break
      case 'change':
        yield line
        break
      case 'bookmark':
        if (line.stale !== undefined) throw new Error(`the node may miss changes: ${line.stale}`)
        yield line
        break
      case 'closed':
        throw new Error(line.reason)
      default:
    }
  }
}

/** Whether no node would continue the watch, as after its token is revoked. */
function isFinal(error: unknown): boolean {
  if (!(error instanceof ApiProblem)) return false
  const { code, status } = error
  return code === 'BAD_ANSWER' || (status >= 400 && status < 500 && status !== 429)
}

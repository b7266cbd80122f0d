import { setTimeout as pause } from 'node:timers/promises'
import { describeError } from '#shared/base/errors.ts'
import { CLIENT_RETRY_MS, WATCH_LINE_BYTES_MAX } from '#shared/base/bounds.ts'
import {
  CLUSTER_ID_HEADER,
  readMemberUrls,
  WATCH_FORMAT_HEADER,
  watchFormatIssue,
} from '#shared/protocols/watch-format.ts'
import { ApiProblem } from './problem.ts'
import { splitLines } from './split-lines.ts'
import type { Transport } from './transport.ts'
import type { WatchEventOf, WatchOptions } from './watch-events.ts'

/** A node sends a line at least every 5 s. One that is silent for longer is frozen or cut off. */
const WATCH_SILENCE_MS = 8_000

/** What a watch needs to know of a definition. */
type Named = { readonly kind: string }

/** A line of `GET /v1/watch`. A newer node may send other types, which are ignored. */
type Line<Definition extends Named> =
  | Exclude<WatchEventOf<Definition>, { type: 'snapshot' | 'bookmark' }>
  | { readonly type: 'snapshot' }
  | { readonly type: 'definition'; readonly definition: Definition }
  | { readonly type: 'snapshot-end'; readonly revision: number; readonly hash: string }
  | { readonly type: 'bookmark'; readonly revision: number; readonly stale?: string }
  | { readonly type: 'members'; readonly urls: unknown }
  | { readonly type: 'closed'; readonly reason: string }

/**
 * Yields every change once and in order, across broken connections and nodes, until `signal` is aborted. Throws ApiProblem if it
 * cannot start, or if a node refuses it later.
 */
export async function* watch<Definition extends Named>(
  given: Transport,
  { from, clusterId, learnMembers = true, signal, onInterrupt }: WatchOptions,
): AsyncGenerator<WatchEventOf<Definition>, void> {
  const isStopped = (): boolean => signal?.aborted === true
  let learned = { clusterId: '', urls: [] as readonly string[] }
  let hasStarted = false
  let isInterrupted = false
  // The given addresses have the first turn together, and then each learned one has its own.
  for (let turn = 0; !isStopped(); turn = (turn + 1) % (learned.urls.length + 1)) {
    const member = learned.urls[turn - 1]
    let url = member ?? given.url
    try {
      const transport = member ? await given.toMember(member, learned.clusterId) : given
      const opened = await openWatch(transport, { from, clusterId, learnMembers, signal })
      hasStarted = true
      url = transport.url
      clusterId ??= opened.clusterId
      const learn = (urls: unknown): void => {
        const others = readMemberUrls(urls, url).filter((each) => !given.urls.includes(each))
        learned = { clusterId: opened.clusterId ?? '', urls: others }
      }
      for await (const event of readEvents<Definition>(opened.lines, learn)) {
        if (isStopped()) return
        isInterrupted = false
        // A snapshot follows `compacted`.
        if (event.type !== 'compacted') [from, clusterId] = [event.revision, opened.clusterId]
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
    given.moveOn(url)
    await pause(CLIENT_RETRY_MS, null, { signal }).catch(() => {})
  }
}

/** Opens one watch, and returns its lines and the id of its cluster. Leaving the loop over the lines closes it. Throws ApiProblem. */
export async function openWatch(
  transport: Transport,
  { from, clusterId: cluster, learnMembers, signal }: WatchOptions,
): Promise<{ readonly lines: AsyncIterable<string>; readonly clusterId: string | undefined }> {
  const query = { from, cluster, members: learnMembers === true || undefined }
  const call = { route: 'GET /v1/watch', repetition: 'harmless', query, signal } as const
  const response = await transport.open({ ...call, silenceMs: WATCH_SILENCE_MS })
  const issue = watchFormatIssue(response.headers[WATCH_FORMAT_HEADER])
  const clusterId = response.headers[CLUSTER_ID_HEADER]?.toString()
  if (issue === null) return { lines: splitLines(response, WATCH_LINE_BYTES_MAX), clusterId }
  response.destroy()
  throw new ApiProblem({ code: 'BAD_ANSWER', status: 200, detail: issue })
}

/** Holds a snapshot back until it is complete, so a broken connection repeats nothing. Throws if another node should take over. */
async function* readEvents<Definition extends Named>(
  lines: AsyncIterable<string>,
  onMembers: (urls: unknown) => void,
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
      case 'members':
        onMembers(line.urls)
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

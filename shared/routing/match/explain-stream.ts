import { EXPLAIN_CANDIDATES_MAX } from '../../base/bounds.ts'
import type { RoutingTable } from '../compile/draft.ts'
import { describeUpstreams, listPatterns, type CompiledStream } from '../streams.ts'

/** A connection: its port, and the server name that the client requests. Null: no name, or no TLS. */
export type StreamView = { readonly port: number; readonly serverName: string | null }

type ExplainedStream = {
  readonly stream: string
  /** The pattern that was compared: `a.example`, `*.example`, `.example`, `*`. */
  readonly host: string
  /** Why this candidate lost. Empty for the one that matched. */
  readonly reason: string
}

/** The routing decision for one connection: the matching Stream, and why others on its port lost. */
export type StreamExplanation = {
  readonly matched: (ExplainedStream & { readonly port: number; readonly upstream: string }) | null
  readonly candidates: readonly ExplainedStream[]
}

/**
 * Parses `tls://NAME:PORT` and `tcp://HOST:PORT`. The host of the latter does not matter. Returns null for anything
 * else.
 */
export function readStreamUrl(url: string): StreamView | null {
  const parts = /^(tcp|tls):\/\/([^/?#:@\s]*|\[[0-9a-f:.]+\]):([0-9]{1,5})\/?$/i.exec(url)
  if (parts === null) return null
  const [, scheme = '', host = '', text = ''] = parts
  const port = Number(text)
  const isTls = scheme.toLowerCase() === 'tls'
  const isPort = port >= 1 && port <= 65_535
  if (!isPort || (isTls && host === '')) return null
  return { port, serverName: isTls ? host.toLowerCase().replace(/\.$/, '') : null }
}

/** Explains the decision of `matchStream`, with at most EXPLAIN_CANDIDATES_MAX losers. */
export function explainStream(
  table: RoutingTable,
  { port, serverName }: StreamView,
): StreamExplanation {
  const streams = [...table.streams.values()]
    .filter((stream) => stream.port === port)
    .toSorted((a, b) => (a.name < b.name ? -1 : 1))
  const fitting = [...listPatterns(serverName)].flatMap((host) =>
    streams.flatMap((stream) => (hasHost(stream, host) ? [{ stream, host }] : [])),
  )
  const [winner, ...later] = fitting
  const requested =
    serverName === null ? 'the client requests no name' : `${serverName} is a different name`
  const losers = [
    ...later.map(({ stream, host }) => ({
      stream: stream.name,
      host,
      reason: `less specific: ${host} after ${winner?.host}`,
    })),
    ...streams
      .filter((stream) => fitting.every((each) => each.stream !== stream))
      .map(({ name, hosts }) => ({
        stream: name,
        host: hosts.map(({ text }) => text).join(),
        reason: requested,
      })),
  ]
  return {
    matched:
      winner === undefined
        ? null
        : {
            stream: winner.stream.name,
            host: winner.host,
            reason: '',
            port,
            upstream: describeUpstreams(winner.stream),
          },
    candidates: losers.slice(0, EXPLAIN_CANDIDATES_MAX),
  }
}

function hasHost({ hosts }: CompiledStream, pattern: string): boolean {
  return hosts.some(({ text }) => text === pattern)
}

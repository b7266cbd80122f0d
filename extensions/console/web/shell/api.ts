import { useCallback, useEffect, useRef, useState } from 'preact/hooks'
import { readRisks, type RiskReport } from '#shared/definitions/risks.ts'
import type { Issue } from '#shared/base/errors.ts'
import { onChange } from './live.ts'
import { sessionHeaders } from './session-key.ts'

/** Address of the API: the folder above the console's own. So it works behind a prefix. */
export const API_BASE = new URL('../', document.baseURI)

export type { Issue }

/** The body of a refusal, as docs/reference/errors describes it. */
export type ProblemDocument = {
  readonly title?: string
  readonly detail?: string
  readonly code?: string
  readonly issues?: readonly Issue[]
  readonly [member: string]: unknown
}

/** A refusal by the node (`application/problem+json`), or a node that did not respond (`code` UNREACHABLE). */
export class ApiError extends Error {
  override readonly name = 'ApiError'
  readonly status: number
  readonly code: string
  readonly issues: readonly Issue[]
  readonly problem: ProblemDocument

  constructor(status: number, problem: ProblemDocument) {
    super(problem.detail ?? problem.title ?? `The node responded with ${status}.`)
    this.status = status
    this.code = problem.code ?? 'UNKNOWN'
    this.issues = problem.issues ?? []
    this.problem = problem
  }
}

export type CallOptions = {
  readonly json?: unknown
  readonly headers?: Readonly<Record<string, string>>
  readonly signal?: AbortSignal
}

/**
 * Calls the API: `call<Cluster>('GET v1/cluster')`. The type is trusted, because the page comes from the same node as
 * the response. Throws ApiError. An expired session also makes the page ask for a token.
 */
export async function call<T = unknown>(line: string, options: CallOptions = {}): Promise<T> {
  const response = await send(line, options)
  const text = await response.text()
  return (text === '' ? null : JSON.parse(text)) as T
}

/** Like `call`, for responses that are not JSON, and for their headers. */
async function send(line: string, options: CallOptions = {}): Promise<Response> {
  const { json, signal } = options
  const headers = { ...sessionHeaders(), ...options.headers }
  const [method = 'GET', path = ''] = line.split(' ')
  const response = await fetch(new URL(path.replace(/^\//, ''), API_BASE), {
    method,
    headers: json === undefined ? headers : { 'content-type': 'application/json', ...headers },
    ...(json === undefined ? {} : { body: JSON.stringify(json) }),
    ...(signal === undefined ? {} : { signal }),
  }).catch((error: unknown) => {
    if (signal?.aborted === true) throw error
    const detail = 'The node is not responding. The page retries automatically.'
    throw new ApiError(0, { code: 'UNREACHABLE', detail })
  })
  if (response.ok) return response
  const problem = await response.json().catch(() => ({}))
  const error = new ApiError(response.status, problem as ProblemDocument)
  if (error.status === 401) for (const listener of refusedListeners) listener(error)
  const report = readRisks(error.problem)
  if (report === null) throw error
  const [route, search] = line.split('?')
  const query = new URLSearchParams(search)
  if (query.get('confirm') === report.confirm) throw error
  // A preview changes nothing, so the question is left to the write that follows it.
  if (query.get('dryRun') !== 'true' && (await askAbout(report)) === 'cancel')
    throw new ApiError(error.status, { ...error.problem, detail: 'Nothing was changed.' })
  query.set('confirm', report.confirm)
  return send(`${route}?${query}`, options)
}

/** A write that waits for the user's decision. */
export type RiskQuestion = RiskReport & { readonly resolve: (choice: 'write' | 'cancel') => void }

let riskListener: ((question: RiskQuestion) => void) | null = null

/** Lets `listener` decide on every write that needs a confirmation. */
export function onRisks(listener: (question: RiskQuestion) => void): () => void {
  riskListener = listener
  return () => void (riskListener = null)
}

function askAbout(report: RiskReport): Promise<'write' | 'cancel'> {
  return new Promise((resolve) =>
    riskListener ? riskListener({ ...report, resolve }) : resolve('cancel'),
  )
}

/** Saves a response as a file. A link could not send the key of the session. Throws ApiError. */
export async function download(path: string, fallbackName: string): Promise<void> {
  const response = await send(`GET ${path}`)
  const disposition = response.headers.get('content-disposition') ?? ''
  const link = document.createElement('a')
  link.download = /filename="([^"]+)"/.exec(disposition)?.[1] ?? fallbackName
  link.href = URL.createObjectURL(await response.blob())
  link.click()
  URL.revokeObjectURL(link.href)
}

const refusedListeners = new Set<(error: ApiError) => void>()

/** Calls `listener` when a call was refused because it was not signed in. */
export function onRefused(listener: (error: ApiError) => void): () => void {
  refusedListeners.add(listener)
  return () => refusedListeners.delete(listener)
}

export type LoadState<T> = {
  /** Null until the first response. Kept while a later request is pending, or if it fails. */
  readonly data: T | null
  readonly error: ApiError | null
  readonly reload: () => void
}

export type LoadOptions = {
  /**
   * Loads again when this changes, whoever changed it: kinds of definitions, `cluster` (members), `gateways`, or `*` for
   * anything.
   */
  readonly on?: readonly string[]
  /** Reloads at this interval in milliseconds, while the page is visible. */
  readonly everyMs?: number
}

/** Loads `path` of the API, such as `v1/apis?limit=100`, and keeps it up to date. Null loads nothing. */
export function useApi<T>(
  path: string | null,
  { on = [], everyMs }: LoadOptions = {},
): LoadState<T> {
  const [state, setState] = useState<{
    path: string | null
    data: T | null
    error: ApiError | null
  }>({ path, data: null, error: null })
  const running = useRef<AbortController | null>(null)
  const load = useCallback(async () => {
    running.current?.abort()
    if (path === null) return
    const abort = new AbortController()
    running.current = abort
    try {
      const data = await call<T>(`GET ${path}`, { signal: abort.signal })
      if (!abort.signal.aborted) setState({ path, data, error: null })
    } catch (error) {
      if (abort.signal.aborted) return
      if (!(error instanceof ApiError)) throw error
      setState((before) => ({ path, data: before.path === path ? before.data : null, error }))
    } finally {
      if (running.current === abort) running.current = null
    }
  }, [path])
  const reload = useCallback(() => void load(), [load])
  const kinds = on.join()
  useEffect(() => {
    reload()
    const stops = [() => running.current?.abort()]
    if (kinds !== '') stops.push(onChange(kinds.split(','), () => reload()))
    if (everyMs !== undefined) {
      const timer = setInterval(() => {
        // A call that takes longer than the interval would otherwise never complete.
        if (!document.hidden && running.current === null) reload()
      }, everyMs)
      stops.push(() => clearInterval(timer))
    }
    return () => {
      for (const stop of stops) stop()
    }
  }, [reload, kinds, everyMs])
  const isCurrent = state.path === path
  return { data: isCurrent ? state.data : null, error: isCurrent ? state.error : null, reload }
}

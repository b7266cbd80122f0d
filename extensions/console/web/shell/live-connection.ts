import { backoffMs } from '#shared/base/backoff.ts'

/** What has changed: definitions, and the kinds `cluster` and `gateways`. */
export type LiveChange = {
  readonly revision: number
  readonly changes: readonly { readonly kind: string; readonly name: string }[]
  /** Anything may have changed, and `changes` is empty. */
  readonly isAll?: boolean
}

/** Change notifications and connection state. Sent from the shared worker to all tabs. */
export type LiveEvent =
  | ({ readonly type: 'changed' } & LiveChange)
  | { readonly type: 'connected' }
  /** The node does not respond. `sinceMs`: since when, in milliseconds since 1970. */
  | { readonly type: 'lost'; readonly sinceMs: number }
  /** The session has ended. The connection waits for `restart`. */
  | { readonly type: 'refused' }

/** The node writes every 3 s. */
const SILENT_MS_MAX = 8_000
const RETRY_MS_MIN = 300
const RETRY_MS_MAX = 3_000

/** The live stream, and the headers of the session. Workers cannot read those from local storage. */
export type LiveSource = {
  readonly url: string
  readonly headers: Readonly<Record<string, string>>
}

type Line = { readonly type: string } & LiveChange

/** Follows the changes of the cluster over one connection, and connects again until it is closed. */
export class LiveConnection {
  #source: LiveSource
  readonly #notify: (event: LiveEvent) => void
  /** The last event about the connection itself, for tabs that come later. */
  #state: LiveEvent | null = null
  #running = new AbortController()

  constructor(source: LiveSource, notify: (event: LiveEvent) => void) {
    this.#source = source
    this.#notify = notify
    void this.#run(this.#running.signal)
  }

  get state(): LiveEvent | null {
    return this.#state
  }

  /** Connects again, with the session that the browser has now. */
  restart(source: LiveSource): void {
    this.#source = source
    this.#running.abort()
    this.#running = new AbortController()
    void this.#run(this.#running.signal)
  }

  async #run(signal: AbortSignal): Promise<void> {
    let failures = 0
    while (!signal.aborted) {
      const outcome = await this.#follow(signal).catch(() => 'failed' as const)
      if (signal.aborted) return
      if (outcome === 'refused') {
        this.#become({ type: 'refused' })
        return
      }
      if (outcome === 'ended') failures = 0
      if (this.#state?.type !== 'lost') this.#become({ type: 'lost', sinceMs: Date.now() })
      const waitMs = backoffMs(failures++, RETRY_MS_MIN, RETRY_MS_MAX)
      await new Promise((resolve) => {
        setTimeout(resolve, waitMs)
      })
    }
  }

  /** Reads one response to its end. Rejects if the node does not respond, or stops sending. */
  async #follow(signal: AbortSignal): Promise<'refused' | 'ended'> {
    const silence = new AbortController()
    let timer = setTimeout(() => silence.abort(), SILENT_MS_MAX)
    try {
      const { url, headers } = this.#source
      const response = await fetch(url, {
        headers,
        signal: AbortSignal.any([signal, silence.signal]),
      })
      if (response.status === 401 || response.status === 403) return 'refused'
      if (!response.ok || response.body === null) throw new Error(`status ${response.status}`)
      const reader = response.body.pipeThrough(new TextDecoderStream()).getReader()
      let text = ''
      for (let read = await reader.read(); !read.done; read = await reader.read()) {
        clearTimeout(timer)
        timer = setTimeout(() => silence.abort(), SILENT_MS_MAX)
        const lines = (text + read.value).split('\n')
        text = lines.pop() ?? ''
        for (const line of lines) this.#onLine(JSON.parse(line) as Line)
      }
      return 'ended'
    } finally {
      clearTimeout(timer)
    }
  }

  #onLine({ type, revision, changes, isAll = false }: Line): void {
    if (type === 'hello') {
      const isFirst = this.#state === null
      this.#become({ type: 'connected' })
      // Changes made while disconnected were not reported.
      if (!isFirst) this.#notify({ type: 'changed', revision, changes: [], isAll: true })
    }
    if (type === 'changed' && (isAll || changes.length > 0))
      this.#notify({ type, revision, changes, isAll })
  }

  #become(state: LiveEvent): void {
    this.#state = state
    this.#notify(state)
  }
}

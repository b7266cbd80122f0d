// No schemas here, so that gateways can load this file.
import type { Readable } from 'node:stream'
import { setTimeout as sleep } from 'node:timers/promises'
import { backoffMs, withJitter } from '#shared/base/backoff.ts'
import { hasStatus, KubernetesError, type KubernetesClient } from './client.ts'

const PAGE_ITEMS_MAX = 500
const WATCH_SECONDS = 60
const RETRY_MS_MIN = 100
const RETRY_MS_MAX = 5_000
/** How often to look for a custom resource whose definition is not installed. */
const ABSENT_RETRY_MS = 10_000
/** An API server that is starting may respond with 404 for a collection that exists (kubernetes#71218), so one such response proves nothing. */
const ABSENT_RESPONSES_MIN = 4

/** What all objects have. Those without a namespace have none in `metadata`. */
export type KubeObject = {
  readonly metadata: {
    readonly name: string
    readonly namespace?: string
    readonly uid?: string
    readonly resourceVersion?: string
    readonly generation?: number
    readonly creationTimestamp?: string
    readonly deletionTimestamp?: string
    readonly labels?: Readonly<Record<string, string>>
    readonly annotations?: Readonly<Record<string, string>>
  }
}

export type InformerOptions<T> = {
  /** The path of the collection, such as `/apis/discovery.k8s.io/v1/endpointslices`. */
  readonly path: string
  /** Selectors, such as `{labelSelector: 'app=a'}`. */
  readonly query?: Readonly<Record<string, string>> | undefined
  /** Drops what the caller does not need, to save memory. */
  readonly trim?: ((object: T) => T) | undefined
  /** Called after each change of `objects`. `before` is undefined for a new object, and `after` for a deleted one. Must not throw. */
  readonly onChange: (before: T | undefined, after: T | undefined) => void
  /** Called after each complete list. */
  readonly onSynced?: () => void
  /** Called for each failure. The informer keeps its objects, and retries. */
  readonly onError: (error: unknown) => void
  /** A collection that does not exist counts as empty, unless it has had objects until now. For custom resources that may be installed later. */
  readonly isOptional?: boolean | undefined
  /** How long one watch lasts. A connection that is open for a quarter longer is dead. Default 60. */
  readonly watchSeconds?: number
}

type Page<T> = {
  readonly items: readonly T[] | null
  readonly metadata: { readonly resourceVersion: string; readonly continue?: string }
}
type WatchEvent<T> = {
  readonly type: string
  readonly object: T & { readonly code?: number; readonly message?: string }
}

/** The key of an object in `Informer.objects`: `NAMESPACE/NAME`, with an empty namespace if it has none. */
export function objectKey({ metadata: { namespace = '', name } }: KubeObject): string {
  return `${namespace}/${name}`
}

/** Keeps a copy of a collection, by a list and then a watch. It lists again after anything that may have lost a change. */
export class Informer<T extends KubeObject> {
  /** By `objectKey`. An object is replaced when it changes, never modified. */
  readonly objects = new Map<string, T>()
  /** Whether the first list is complete. */
  isSynced = false
  /** The number of objects that were missing from a list, although no watch had reported their deletion. */
  lostCount = 0
  readonly #client: KubernetesClient
  readonly #options: InformerOptions<T>
  readonly #stop = new AbortController()
  readonly #done: Promise<void>

  constructor(client: KubernetesClient, options: InformerOptions<T>) {
    this.#client = client
    this.#options = options
    this.#done = this.#run()
  }

  close(): Promise<void> {
    this.#stop.abort()
    return this.#done
  }

  /** Never rejects. */
  async #run(): Promise<void> {
    const { signal } = this.#stop
    for (let failures = 0, misses = 0; !signal.aborted; failures++) {
      try {
        let version = await this.#list()
        for (;;) {
          const startedMs = performance.now()
          version = await this.#watch(version)
          // A server that ends each watch at once must not be called in a loop.
          if (performance.now() - startedMs < RETRY_MS_MIN)
            await sleep(RETRY_MS_MIN, undefined, { signal })
          else failures = 0
        }
      } catch (error) {
        const mayBeAbsent =
          this.#options.isOptional === true && this.objects.size === 0 && hasStatus(error, 404)
        misses = mayBeAbsent ? misses + 1 : 0
        const isAbsent = misses >= ABSENT_RESPONSES_MIN
        if (isAbsent) this.#replace(new Map())
        else if (!mayBeAbsent && !signal.aborted && !hasStatus(error, 410))
          this.#options.onError(error)
        const pauseMs = isAbsent ? ABSENT_RETRY_MS : backoffMs(failures, RETRY_MS_MIN, RETRY_MS_MAX)
        await sleep(withJitter(pauseMs, Math.random()), undefined, { signal }).catch(() => {})
      }
    }
  }

  async #list(): Promise<string> {
    const found = new Map<string, T>()
    for (let next = ''; ;) {
      const path = this.#pathWith({
        limit: String(PAGE_ITEMS_MAX),
        ...(next !== '' && { continue: next }),
      })
      const { items, metadata } = await this.#client.call<Page<T>>('GET', path, {
        signal: this.#stop.signal,
        isFresh: true,
      })
      for (const item of items ?? []) found.set(objectKey(item), item)
      next = metadata.continue ?? ''
      if (next !== '') continue
      this.#replace(found)
      return metadata.resourceVersion
    }
  }

  #replace(found: ReadonlyMap<string, T>): void {
    for (const [key, object] of found) {
      const { uid, resourceVersion } = this.objects.get(key)?.metadata ?? {}
      if (resourceVersion !== object.metadata.resourceVersion || uid !== object.metadata.uid)
        this.#set(key, object)
    }
    this.lostCount += this.objects.size - found.size
    for (const key of this.objects.keys()) if (!found.has(key)) this.#set(key, undefined)
    this.isSynced = true
    this.#options.onSynced?.()
  }

  /** Returns the version to continue from, when the server ends the watch. */
  async #watch(from: string): Promise<string> {
    const { watchSeconds = WATCH_SECONDS } = this.#options
    // A quiet collection may get no bookmarks, so only the missing end shows that a connection is dead.
    const silence = new AbortController()
    const timer = setTimeout(
      () => silence.abort(new Error(`watch ${this.#options.path}: the connection is silent`)),
      1_250 * watchSeconds,
    )
    const signal = AbortSignal.any([this.#stop.signal, silence.signal])
    const query = {
      watch: 'true',
      resourceVersion: from,
      allowWatchBookmarks: 'true',
      timeoutSeconds: String(watchSeconds),
    }
    let body: Readable | undefined
    let version = from
    try {
      body = await this.#client.open('GET', this.#pathWith(query), { signal, isFresh: true })
      for await (const line of readLines(body)) {
        const { type, object } = JSON.parse(line) as WatchEvent<T> // The API server has validated it.
        if (type === 'ERROR')
          throw new KubernetesError(
            object.code ?? 500,
            `watch ${this.#options.path}: ${object.message}`,
          )
        version = object.metadata.resourceVersion ?? version
        if (type !== 'BOOKMARK')
          this.#set(objectKey(object), type === 'DELETED' ? undefined : object)
      }
    } finally {
      clearTimeout(timer)
      body?.on('error', () => {}).destroy()
    }
    signal.throwIfAborted()
    return version
  }

  #set(key: string, given: T | undefined): void {
    const before = this.objects.get(key)
    const object = given && { ...given, metadata: { ...given.metadata, managedFields: undefined } }
    const after = object && (this.#options.trim?.(object) ?? object)
    if (after === undefined) this.objects.delete(key)
    else this.objects.set(key, after)
    this.#options.onChange(before, after)
  }

  #pathWith(query: Readonly<Record<string, string>>): string {
    return `${this.#options.path}?${new URLSearchParams({ ...this.#options.query, ...query }).toString()}`
  }
}

/** Not `readline`: it emits the error of a destroyed input again, when nothing listens any more. */
async function* readLines(body: AsyncIterable<Uint8Array>): AsyncGenerator<string> {
  const decoder = new TextDecoder()
  let rest = ''
  for await (const piece of body) {
    const lines = decoder.decode(piece, { stream: true }).split('\n')
    lines[0] = rest + (lines[0] ?? '')
    rest = lines.pop() ?? ''
    yield* lines
  }
}

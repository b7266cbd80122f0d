import { type Call, parseNodeUrl, Transport } from '#cli/client/transport.ts'
import { fetchPinnedAuthority } from '#cli/client/trust.ts'
import { watch } from '#cli/client/watch.ts'
import type { WatchEventOf, WatchOptions } from '#cli/client/watch-events.ts'
import type { CallOptions } from './call-types.ts'
import { ROUTES } from './generated/routes.ts'
import type * as Api from './generated/types.ts'

/** How to reach a cluster. */
export type ClientOptions = {
  /** URLs of the nodes' APIs, as a list or separated by commas. Default `http://127.0.0.1:7400`. */
  readonly nodes?: string | readonly string[] | undefined
  /** From `raftway token create`. Nodes on loopback need none. */
  readonly token?: string | undefined
  /** The authorities to trust for https, as PEM. Default: the one that the token pins, or those of the system. */
  readonly ca?: string | Uint8Array | undefined
}

/** A client of one cluster. It has a method for each call of the admin API, named by its operation id, such as `putApi`. */
export interface Client extends Api.Calls, Disposable {
  /** Follows the changes of definitions, across failures of nodes. It connects when the loop starts. */
  watch(options?: WatchOptions): Watch
  /**
   * Makes a call of a custom extension, such as `PUT /v1/notes/{name}`, and returns its JSON. After a lost response, a write is repeated
   * only if you pass the header `Idempotency-Key`.
   */
  request(
    route: `${'GET' | 'PUT' | 'PATCH' | 'POST' | 'DELETE'} /${string}`,
    input?: RequestInput,
  ): Promise<unknown>
  /** Ends all calls and watches. A program exits without it, once they have ended. */
  close(): void
}

type RequestInput = CallOptions & {
  readonly params?: Readonly<Record<string, string>>
  readonly query?: Readonly<Record<string, unknown>>
  readonly headers?: Readonly<Record<string, string>>
  readonly body?: unknown
}

/** The argument of a method, such as `Input<'putApi'>`. */
export type Input<Method extends keyof Api.Calls> = NonNullable<Parameters<Api.Calls[Method]>[0]>

/** The result of a method, such as `Result<'listGateways'>`. */
export type Result<Method extends keyof Api.Calls> = Awaited<ReturnType<Api.Calls[Method]>>

/** The name of a kind, such as `Api`. */
export type Kind = Api.Definition['kind']

/** A stored definition, such as `Definition<'Api'>`. Without a kind, check `kind` to get the type of `spec`. */
export type Definition<K extends Kind = Kind> = Extract<Api.Definition, { readonly kind: K }>

/** A definition as you write it, such as `DefinitionInput<'Api'>`. */
export type DefinitionInput<K extends Kind = Kind> = Extract<
  Api.DefinitionInput,
  { readonly kind: K }
>

/** What a watch yields. */
export type WatchEvent = WatchEventOf<Definition>

/** A running watch. `break`, its signal and `await using` end it. */
export type Watch = AsyncIterableIterator<WatchEvent, void> & AsyncDisposable

const OPTION_NAMES = { urls: '`nodes`', token: '`token`', ca: '`ca`', caUsage: '`ca: PEM`' }

/**
 * Creates a client. It connects on first use, and tries the other nodes if one fails. Its methods reject with `ApiProblem`. Throws
 * TypeError for invalid options.
 *
 * @example
 * const client = createClient({ nodes: ['https://n1:7400', 'https://n2:7400'], token: process.env.RAFTWAY_TOKEN })
 * await client.putConsumer({ params: { name: 'ann' }, body: { spec: {} } })
 */
export function createClient(options: ClientOptions = {}): Client {
  const closing = new AbortController()
  const connect = connectOnce(options, closing.signal)
  const start = async (
    how: 'send' | 'open',
    call: Pick<Call, 'route' | 'repetition'>,
    input: RequestInput = {},
  ) => {
    const waitMs = input.waitMs ?? Number(input.query?.['timeoutMs'] ?? 0)
    return (await connect())[how]({ ...input, ...call, waitMs })
  }
  const methods = Object.entries(ROUTES).map(([id, [route, repetition, how]]) => [
    id,
    (input?: RequestInput) => start(how, { route, repetition }, input),
  ])
  const close = (): void => closing.abort()
  return {
    // `ROUTES` and `Calls` are generated from the same contracts.
    ...(Object.fromEntries(methods) as Api.Calls),
    watch: (given = {}) => startWatch(connect, given, closing.signal),
    request(route, input) {
      const hasKey = Object.keys(input?.headers ?? {}).some((name) =>
        /^idempotency-key$/i.test(name),
      )
      const ofWrite = hasKey ? 'keyed' : 'unsafe'
      return start(
        'send',
        { route, repetition: route.startsWith('GET') ? 'harmless' : ofWrite },
        input,
      )
    },
    close,
    [Symbol.dispose]: close,
  }
}

/** Checks the options, and returns a function that provides the transport. The first call may have to fetch the cluster's authority. */
function connectOnce(options: ClientOptions, closed: AbortSignal): () => Promise<Transport> {
  const { nodes, token: givenToken, ca: givenCa, ...others } = options
  const [unknown] = Object.keys(others)
  if (unknown !== undefined)
    throw new TypeError(`\`${unknown}\` is not an option: expected \`nodes\`, \`token\` or \`ca\``)
  const urls = parseNodes(nodes)
  const token = givenToken?.trim() || null
  const pem = givenCa instanceof Uint8Array ? new TextDecoder().decode(givenCa) : givenCa
  if (pem?.includes('-----BEGIN CERTIFICATE-----') === false)
    throw new TypeError('`ca` contains no certificate: pass the text of a PEM file, not its path')
  const create = async (): Promise<Transport> => {
    const ca = pem ?? (await fetchPinnedAuthority(urls, token))
    const transport = new Transport({ urls, token, ca, optionNames: OPTION_NAMES })
    if (closed.aborted) transport.close()
    closed.addEventListener('abort', () => transport.close())
    return transport
  }
  let pending: Promise<Transport> | null = null
  return () =>
    (pending ??= create().catch((error: unknown) => {
      pending = null
      throw error
    }))
}

function parseNodes(nodes: ClientOptions['nodes'] = 'http://127.0.0.1:7400'): readonly string[] {
  const texts = typeof nodes === 'string' ? nodes.split(',') : nodes
  if (texts.length === 0) throw new TypeError('`nodes` contains no URL')
  return texts.map((text) => {
    const origin = parseNodeUrl(text.trim())
    if (origin !== null) return origin
    throw new TypeError(`\`nodes\` must be http://HOST:PORT or https://HOST:PORT, not "${text}"`)
  })
}

function startWatch(
  connect: () => Promise<Transport>,
  options: WatchOptions,
  closed: AbortSignal,
): Watch {
  const stop = new AbortController()
  const signal = AbortSignal.any([stop.signal, closed, ...(options.signal ? [options.signal] : [])])
  const events = (async function* () {
    yield* watch<Definition>(await connect(), { ...options, signal })
  })()
  // A generator that waits for an event would end only after that event.
  const end = () => {
    stop.abort()
    return events.return()
  }
  const iterator: Watch = {
    next: () => events.next(),
    return: end,
    [Symbol.asyncIterator]: () => iterator,
    [Symbol.asyncDispose]: async () => void (await end()),
  }
  return iterator
}

import type { IncomingMessage } from 'node:http'
import { z } from 'zod'
import { type Contract, type InputOf, type ResponseOf, repetitionOf } from '#shared/api/contract.ts'
import { ApiProblem } from './problem.ts'
import { type Call, Transport } from './transport.ts'
import type { Terminal } from '#shared/registry/command.ts'

/** The parts of a contract that the client needs. */
type ContractSummary = Pick<Contract, 'route' | 'response' | 'headers' | 'isRepeatable'> &
  Partial<Pick<Contract, 'need'>>

/** The input of a call, and how to wait for it. */
export type CallInput<C extends ContractSummary> = InputOf<C> & WaitOptions

type WaitOptions = {
  /** How long the call itself may wait, on top of the usual timeout. */
  readonly waitMs?: number
  /** Shown to people while the call runs. Default: the URL of the node. */
  readonly waitingFor?: string
}

type Input = WaitOptions & Pick<Call, 'params' | 'query' | 'headers' | 'body'>

const OPTION_NAMES = { urls: '--control', token: '--token', ca: '--ca', caUsage: '--ca FILE' }

/**
 * The client of commands. It has the transport of `raftway/client`, and adds messages for people. It calls by contract, which includes
 * internal calls and those of operators' extensions.
 */
export class ControlClient {
  readonly transport: Transport
  readonly #report: (message: string) => void
  readonly #progress: Terminal['progress'] | null
  readonly #token: string | null
  readonly #ca: string | null
  readonly #origin: string | null
  /** Messages already shown. Each failing node is reported once. */
  readonly #reported = new Set<string>()

  /**
   * `token` is sent with every call; null sends none. `log` explains to people why another node is tried. `progress`
   * shows slow calls.
   */
  constructor(parts: {
    readonly urls: readonly string[]
    readonly token: string | null
    /** Trusted authorities as PEM. Null: those of the system. */
    readonly ca?: string | null
    /** What selected these URLs, if the user may not be aware of it. The cluster is then announced before the first write. */
    readonly origin?: string | null
    readonly log: (message: string) => void
    readonly progress?: Terminal['progress']
  }) {
    this.#report = parts.log
    this.#progress = parts.progress ?? null
    this.#token = parts.token
    this.#origin = parts.origin ?? null
    this.#ca = parts.ca ?? null
    this.transport = new Transport({
      urls: parts.urls,
      token: this.#token,
      ca: this.#ca,
      optionNames: OPTION_NAMES,
      origin: this.#origin?.startsWith('context') ? this.#origin : undefined,
    })
  }

  /** The URLs of all nodes that it tries. */
  get urls(): readonly string[] {
    return this.transport.urls
  }

  /** The node that responded last. */
  get url(): string {
    return this.transport.url
  }

  /** The cluster, for people: its URLs and what selected them. */
  get cluster(): string {
    return this.urls.join(',') + (this.#origin === null ? '' : ` (${this.#origin})`)
  }

  /** Whether calls carry a token. */
  get hasToken(): boolean {
    return this.#token !== null
  }

  /** Tells people which cluster this is, once. */
  announce(): void {
    this.#logOnce(`cluster: ${this.cluster}`)
  }

  /** Makes a call. Throws like `Transport.send`, and BAD_ANSWER if the response does not fit the contract. */
  call<C extends ContractSummary>(contract: C, input?: CallInput<C>): Promise<ResponseOf<C>> {
    const onlyObserves = typeof contract.need === 'object' && contract.need.right === 'observe'
    if (this.#origin !== null && !contract.route.startsWith('GET') && !onlyObserves) this.announce()
    let status: string | null = null
    const call = this.#buildCall(contract, input, ({ message }) => {
      status = `${message}; trying again`
    })
    // `checked` has compared it with the contract.
    const work = async () => checked(await this.transport.send(call), contract) as ResponseOf<C>
    if (this.#progress === null) return work()
    return this.#progress.aside(
      () => status ?? `waiting for ${input?.waitingFor ?? this.url}`,
      work,
    )
  }

  /** Opens a response that is too large for memory. Throws like `call`. If the stream breaks later, the caller must start again. */
  openStream<C extends ContractSummary>(
    contract: C,
    input: CallInput<C>,
  ): Promise<IncomingMessage> {
    return this.transport.open(this.#buildCall(contract, input))
  }

  /** Creates a client for one other node, with the same token and without messages. Close it. */
  another(url: string): ControlClient {
    return new ControlClient({ urls: [url], token: this.#token, ca: this.#ca, log: () => {} })
  }

  close(): void {
    this.transport.close()
  }

  #buildCall(
    contract: ContractSummary,
    input: Input = {},
    onProblem?: (problem: ApiProblem) => void,
  ): Call {
    return {
      ...input,
      route: contract.route,
      repetition: repetitionOf(contract),
      onFailure: ({ problem, url, next }) => {
        onProblem?.(problem)
        if (this.urls.length > 1) this.#logOnce(`${url}: ${problem.code}; trying ${next}`)
      },
    }
  }

  #logOnce(text: string): void {
    if (this.#reported.has(text)) return
    this.#reported.add(text)
    this.#report(text)
  }
}

/** Rejects only missing members and wrong types. A newer node may send more members and values, and `-o json` shows them. */
function checked(body: unknown, { response }: ContractSummary): unknown {
  const error = response instanceof z.ZodType ? response.safeParse(body).error : undefined
  const issue = error?.issues.find(({ code }) => code === 'invalid_type')
  if (issue === undefined) return body
  const detail = `unexpected response: ${issue.path.join('.')} ${issue.message}. Check that --control is the API port of a node`
  throw new ApiProblem({ code: 'BAD_ANSWER', status: 200, detail, cause: error })
}

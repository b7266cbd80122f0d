import { classifyOutcome } from '#shared/records/outcome.ts'
import type { ByteStream } from '../../http/exchange.ts'
import type { CompiledUpstream } from '#shared/routing/types.ts'
import type { Fields } from '../../http/http1/fields.ts'
import type { LiveTarget, LiveUpstream, LiveUpstreams } from '../../upstream/live-upstreams.ts'
import type { RequestSecrets } from '../../callers/secrets/request-secrets.ts'
import type {
  UpstreamCall,
  UpstreamFailure,
  UpstreamHandler,
} from '../../upstream/connections/upstream-connection.ts'
import { assert } from '#shared/base/assert.ts'
import { callBegan, callEnded } from '../../upstream/target-state.ts'
import { callWithSecrets } from './call-with-secrets.ts'
import {
  failedResponse,
  type InnerFailure,
  type InnerMessage,
  type InnerResponse,
} from './inner-message.ts'
import { isTargetsFault } from './upstream-replies.ts'
import type { ReadonlyHeaders } from '../../http/headers.ts'
import { fromFields } from '../plugin-response.ts'

/** An inner request to an upstream. It is not retried, recorded or counted in the route's metrics. */
type Subrequest = InnerMessage & {
  readonly upstream: CompiledUpstream
  readonly secrets?: RequestSecrets
}

/** What requests to upstreams need from a worker. */
export type UpstreamDependencies = {
  readonly upstreams: LiveUpstreams
  readonly after: (ms: number, run: () => void) => () => void
  readonly now: () => number
}

/** Sends a request to an upstream, and reads the whole response. Never rejects. */
export function sendToUpstream(
  request: Subrequest,
  dependencies: UpstreamDependencies,
): Promise<InnerResponse> {
  return new Promise((resolve) => new Call(request, dependencies, resolve).start())
}

class Call implements UpstreamHandler {
  readonly #request: Subrequest
  readonly #dependencies: UpstreamDependencies
  readonly #resolve: (response: InnerResponse) => void
  readonly #live: LiveUpstream
  readonly #pieces: Buffer[] = []
  #target: LiveTarget | null = null
  #startedAtMs = 0
  #call: UpstreamCall | null = null
  #stopTimer: (() => void) | null = null
  #head: { readonly status: number; readonly headers: ReadonlyHeaders } | null = null
  #bytes = 0

  constructor(
    request: Subrequest,
    dependencies: UpstreamDependencies,
    resolve: (response: InnerResponse) => void,
  ) {
    this.#request = request
    this.#dependencies = dependencies
    this.#resolve = resolve
    this.#live = dependencies.upstreams.acquire(request.upstream)
  }

  start(): void {
    const { body, headers, method, path, query, secrets, timeoutMs } = this.#request
    const { compiled, selector } = this.#live
    this.#startedAtMs = this.#dependencies.now()
    const target = selector.choose('', [], this.#startedAtMs)
    if (target === null)
      return this.#end(failedResponse('refused', 'the Upstream has no available target'))
    this.#target = target
    callBegan(target.state)
    this.#stopTimer = this.#dependencies.after(timeoutMs, () =>
      this.#abort('timeout', `no complete response within ${timeoutMs} ms`),
    )
    const request = {
      method,
      path: query === '' ? path : `${path}?${query}`,
      host: target.target.authority,
      lines: headers.serialize(),
      bodyLength: body.length,
      expectsContinue: false,
      upgrade: null,
      needsHttp2: false,
      proxyHeader: null,
      firstByteMs: compiled.firstByteMs,
      idleMs: compiled.idleMs,
      context: null,
    }
    const call =
      secrets === undefined
        ? target.connection.call(request, this)
        : callWithSecrets(secrets, { request, body, upstream: compiled, target }, this)
    if ('reason' in call) return this.#end(failedResponse('refused', call.reason))
    this.#call = call
    call.start()
  }

  onReady(): void {
    const { body } = this.#request
    if (body.length === 0) return
    this.#call?.write(body, 0, body.length)
    this.#call?.end('')
  }

  onStart(status: number, fields: Fields): void {
    if (this.#target !== null)
      this.#live.selector.responded(
        this.#target,
        status,
        this.#startedAtMs,
        this.#dependencies.now(),
      )
    this.#head = { status, headers: fromFields(this.#request.secrets?.redact(fields) ?? fields) }
  }

  onData(bytes: Buffer, from: number, to: number): boolean {
    const { responseBytesMax } = this.#request
    this.#bytes += to - from
    if (this.#bytes > responseBytesMax)
      this.#abort('too-large', `the response is larger than ${responseBytesMax} bytes`)
    else this.#pieces.push(Buffer.from(bytes.subarray(from, to)))
    return true
  }

  onEnd(): void {
    assert(this.#head !== null, 'a response has a head before it ends')
    this.#reportResult(classifyOutcome(this.#head.status) !== 'failed')
    this.#end({ ...this.#head, body: Buffer.concat(this.#pieces), failure: null })
  }

  onUpgrade(_fields: Fields, stream: ByteStream): void {
    stream.destroy()
    this.#end(failedResponse('broken', 'the target changed the protocol'))
  }

  onError(failure: UpstreamFailure): void {
    this.#dependencies.upstreams.noteFailure(this.#live, this.#target, failure)
    if (isTargetsFault(failure)) this.#reportResult(false)
    this.#end(
      failedResponse(failure.code === 'UPSTREAM_TIMEOUT' ? 'timeout' : 'broken', failure.code),
    )
  }

  onInterim(): void {}
  onPause(): void {}
  onWritable(): void {}

  #reportResult(isGood: boolean): void {
    if (this.#target === null) return
    if (isGood) this.#live.selector.succeeded(this.#target)
    else this.#live.selector.failed(this.#target, this.#dependencies.now())
  }

  #abort(type: InnerFailure['type'], reason: string): void {
    this.#call?.abort()
    this.#end(failedResponse(type, reason))
  }

  #end(response: InnerResponse): void {
    this.#stopTimer?.()
    if (this.#target !== null) callEnded(this.#target.state)
    this.#target = null
    this.#dependencies.upstreams.release(this.#live)
    this.#resolve(response)
  }
}

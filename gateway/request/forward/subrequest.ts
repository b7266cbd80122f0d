import { outcomeOf } from '#shared/records/outcome.ts'
import type { ByteStream } from '../../http/exchange.ts'
import type { CompiledUpstream } from '#shared/routing/types.ts'
import type { Fields } from '#shared/http1/fields.ts'
import type { LiveTarget, LiveUpstream, LiveUpstreams } from '../../upstream/live-upstreams.ts'
import { PLUGIN_SCOPE } from '../phases/plugin-scope.ts'
import type { RequestSecrets } from '../../callers/secrets/request-secrets.ts'
import type {
  UpstreamCall,
  UpstreamFailure,
  UpstreamHandler,
} from '../../upstream/connections/upstream-connection.ts'
import { assert } from '#shared/assert.ts'
import { callBegan, callEnded } from '../../upstream/target-state.ts'
import { callWithSecrets } from './call-with-secrets.ts'
import { isTargetsFault } from './upstream-replies.ts'
import type { ReadonlyHeaders } from '../../http/headers.ts'
import { fromFields } from '../plugin-response.ts'

/** A request that a plugin sends to an upstream. It is not retried, recorded or counted in the route's metrics. */
export type Subrequest = {
  readonly upstream: CompiledUpstream
  readonly method: string
  /** Path and query, encoded. */
  readonly path: string
  readonly headers: ReadonlyHeaders
  readonly body: Buffer
  /** The Secrets whose placeholders the request may contain. */
  readonly secrets?: RequestSecrets
  /** For the whole response. */
  readonly timeoutMs: number
  readonly responseBytesMax: number
}

/** The complete response to a subrequest, or the reason why there is none. */
export type Subresponse =
  | { readonly status: number; readonly headers: ReadonlyHeaders; readonly body: Buffer }
  | { readonly failure: string }

type Dependencies = {
  readonly upstreams: LiveUpstreams
  readonly after: (ms: number, run: () => void) => () => void
  readonly now: () => number
}

/** Returns the function that sends subrequests. Its promise never rejects. */
export function subrequests(
  dependencies: Dependencies,
): (request: Subrequest) => Promise<Subresponse> {
  // Connections to targets outlive the call, so they are opened outside the plugin's scope.
  return (request) =>
    new Promise((resolve) =>
      PLUGIN_SCOPE.exit(() => new Call(request, dependencies, resolve).start()),
    )
}

class Call implements UpstreamHandler {
  readonly #request: Subrequest
  readonly #dependencies: Dependencies
  readonly #resolve: (response: Subresponse) => void
  readonly #live: LiveUpstream
  readonly #pieces: Buffer[] = []
  #target: LiveTarget | null = null
  #call: UpstreamCall | null = null
  #stopTimer: (() => void) | null = null
  #head: { readonly status: number; readonly headers: ReadonlyHeaders } | null = null
  #bytes = 0

  constructor(
    request: Subrequest,
    dependencies: Dependencies,
    resolve: (response: Subresponse) => void,
  ) {
    this.#request = request
    this.#dependencies = dependencies
    this.#resolve = resolve
    this.#live = dependencies.upstreams.acquire(request.upstream)
  }

  start(): void {
    const { body, headers, method, path, secrets, timeoutMs } = this.#request
    const { compiled, selector } = this.#live
    const target = selector.choose('', [], this.#dependencies.now())
    if (target === null) return this.#end({ failure: 'the Upstream has no available target' })
    this.#target = target
    callBegan(target.state)
    this.#stopTimer = this.#dependencies.after(timeoutMs, () =>
      this.#abort(`no complete response within ${timeoutMs} ms`),
    )
    const request = {
      method,
      path,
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
    if ('reason' in call) return this.#end({ failure: call.reason })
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
    this.#head = { status, headers: fromFields(this.#request.secrets?.redact(fields) ?? fields) }
  }

  onData(bytes: Buffer, from: number, to: number): boolean {
    const { responseBytesMax } = this.#request
    this.#bytes += to - from
    if (this.#bytes > responseBytesMax)
      this.#abort(`the response is larger than ${responseBytesMax} bytes`)
    else this.#pieces.push(Buffer.from(bytes.subarray(from, to)))
    return true
  }

  onEnd(): void {
    assert(this.#head !== null, 'a response has a head before it ends')
    this.#judge(outcomeOf(this.#head.status) !== 'failed')
    this.#end({ ...this.#head, body: Buffer.concat(this.#pieces) })
  }

  onUpgrade(_fields: Fields, stream: ByteStream): void {
    stream.destroy()
    this.#end({ failure: 'the target changed the protocol' })
  }

  onError(failure: UpstreamFailure): void {
    this.#dependencies.upstreams.noteFailure(this.#live, this.#target, failure)
    if (isTargetsFault(failure)) this.#judge(false)
    this.#end({ failure: failure.code })
  }

  onInterim(): void {}
  onPause(): void {}
  onWritable(): void {}

  #judge(isGood: boolean): void {
    if (this.#target === null) return
    if (isGood) this.#live.selector.succeeded(this.#target)
    else this.#live.selector.failed(this.#target, this.#dependencies.now())
  }

  #abort(failure: string): void {
    this.#call?.abort()
    this.#end({ failure })
  }

  #end(response: Subresponse): void {
    this.#stopTimer?.()
    if (this.#target !== null) callEnded(this.#target.state)
    this.#target = null
    this.#dependencies.upstreams.release(this.#live)
    this.#resolve(response)
  }
}

import { classifyOutcome } from '#shared/records/outcome.ts'
import type { CompiledUpstream } from '#shared/routing/types.ts'
import { callWithSecrets } from './call-with-secrets.ts'
import type { ByteStream } from '../../http/exchange.ts'
import type { Fields } from '../../http/http1/fields.ts'
import type { RequestContext } from '../context.ts'
import type { RequestServices } from '../services.ts'
import type { LiveTarget, LiveUpstream } from '../../upstream/live-upstreams.ts'
import { callBegan, callEnded } from '../../upstream/target-state.ts'
import type {
  UpstreamCall,
  UpstreamFailure,
  UpstreamHandler,
} from '../../upstream/connections/upstream-connection.ts'
import { isTargetsFault } from './upstream-replies.ts'
import { hostFor, buildProxyHeader, findWholeBody } from './upstream-request.ts'

/** Mirrored requests in flight from one worker to one upstream. Further requests are not mirrored. @limit Upstreams */
const MIRRORS_UNDER_WAY_MAX = 128
/** Body bytes buffered for a mirror that is slower than the target. The mirrored request is aborted above this size. @limit Upstreams */
const MIRROR_WAITING_BYTES_MAX = 256 * 1024

type MirrorServices = Pick<RequestServices, 'upstreams' | 'now'>

/**
 * A copy of one request for another upstream. The request never waits for its copy. Responses are dropped, and a copy that
 * is too slow is cancelled.
 */
export class Mirror implements UpstreamHandler {
  readonly #live: LiveUpstream
  readonly #context: RequestContext
  readonly #services: MirrorServices
  #target: LiveTarget | null = null
  #startedAtMs = 0
  #call: UpstreamCall | null = null
  #isReady = false
  readonly #hasBody: boolean
  #isBodyWhole: boolean
  /** The whole body was written. */
  #isSent = false
  #hasResponse = false
  #trailers = ''
  /** Pieces of the body that were not sent yet. */
  #waiting: Buffer[] = []
  #waitingBytes = 0
  #mayWrite = true

  private constructor(context: RequestContext, live: LiveUpstream, services: MirrorServices) {
    this.#context = context
    this.#services = services
    this.#live = live
    this.#hasBody = context.outgoing.bodyLength !== 0
    this.#isBodyWhole = !this.#hasBody
  }

  /** Starts a copy before the request itself is sent. Returns null if too many copies are in flight, or no target is available. */
  static start(
    context: RequestContext,
    compiled: CompiledUpstream,
    services: MirrorServices,
  ): Mirror | null {
    const { upstreams, now } = services
    const live = upstreams.acquire(compiled)
    const { mirroring } = live
    const target =
      mirroring.underWay < MIRRORS_UNDER_WAY_MAX
        ? live.selector.choose(context.exchange.clientAddress, [], now())
        : null
    if (target === null) {
      mirroring.dropped += 1
      upstreams.release(live)
      return null
    }
    const mirror = new Mirror(context, live, services)
    mirror.#begin(target, compiled)
    return mirror
  }

  /** Copies a piece of the request body. */
  onBodyData(bytes: Buffer, from: number, to: number): void {
    // A retry sends a gathered body again.
    if (this.#target === null || this.#isBodyWhole) return
    this.#waitingBytes += to - from
    if (this.#waitingBytes > MIRROR_WAITING_BYTES_MAX) {
      this.#abandon()
      return
    }
    this.#waiting.push(Buffer.from(bytes.subarray(from, to)))
    this.#flush()
  }

  onBodyEnd(trailers: string): void {
    this.#isBodyWhole = true
    this.#trailers = trailers
    this.#flush()
  }

  /** The request has ended. If its body is incomplete, the copy is cancelled. */
  onRequestOver(): void {
    if (this.#target !== null && !this.#isBodyWhole) this.#abandon()
  }

  onReady(): void {
    this.#isReady = true
    this.#flush()
  }

  onStart(status: number): void {
    const { selector } = this.#live
    if (this.#target === null) return
    selector.responded(this.#target, status, this.#startedAtMs, this.#services.now())
    if (classifyOutcome(status) !== 'failed') selector.succeeded(this.#target)
    else selector.failed(this.#target, this.#services.now())
  }

  onInterim(): void {
    // Dropped, like the response.
  }

  onData(): boolean {
    return true
  }

  onPause(): void {
    // Dropped, like the response.
  }

  /** A copy never requests an upgrade. */
  onUpgrade(_fields: Fields, stream: ByteStream): void {
    stream.destroy()
    this.#end()
  }

  onWritable(): void {
    this.#mayWrite = true
    this.#flush()
  }

  /** A target that responds early may still read the rest of the body. */
  onEnd(): void {
    this.#hasResponse = true
    if (this.#isSent || !this.#hasBody) this.#end()
  }

  onError(failure: UpstreamFailure): void {
    if (this.#hasResponse) {
      this.#end()
      return
    }
    if (isTargetsFault(failure) && this.#target !== null) {
      this.#services.upstreams.noteFailure(this.#live, this.#target, failure)
      this.#live.selector.failed(this.#target, this.#services.now())
    }
    this.#live.mirroring.dropped += 1
    this.#end()
  }

  #begin(target: LiveTarget, compiled: CompiledUpstream): void {
    const { exchange } = this.#context
    const { method, path: targetPath, secrets } = this.#context.outgoing
    const lines = this.#context.internal.requestLines ?? ''
    const { firstByteMs, idleMs } = compiled
    this.#target = target
    this.#startedAtMs = this.#services.now()
    this.#live.mirroring.underWay += 1
    callBegan(target.state)
    const request = {
      method,
      path: targetPath,
      host: hostFor(target.target, compiled, exchange),
      lines,
      bodyLength: this.#context.outgoing.bodyLength,
      expectsContinue: false,
      upgrade: null,
      needsHttp2: this.#context.isGrpc,
      proxyHeader: buildProxyHeader(exchange, compiled),
      firstByteMs,
      idleMs,
      context: this.#context,
    }
    const outgoing = { request, body: findWholeBody(this.#context), upstream: compiled, target }
    const call =
      secrets === null
        ? target.connection.call(request, this)
        : callWithSecrets(secrets, outgoing, this)
    if ('reply' in call) {
      this.#abandon()
      return
    }
    this.#call = call
    call.start()
  }

  #flush(): void {
    if (!this.#isReady || this.#target === null) return
    while (this.#mayWrite) {
      const chunk = this.#waiting.shift()
      if (chunk === undefined) break
      this.#waitingBytes -= chunk.length
      this.#mayWrite = this.#call?.write(chunk, 0, chunk.length) ?? false
    }
    const isAllSent = this.#isBodyWhole && this.#waiting.length === 0
    if (!isAllSent || !this.#hasBody || this.#isSent) {
      this.#call?.flush()
      return
    }
    this.#isSent = true
    this.#call?.end(this.#trailers)
    if (this.#hasResponse) this.#end()
  }

  #abandon(): void {
    this.#live.mirroring.dropped += 1
    this.#call?.abort()
    this.#end()
  }

  #end(): void {
    if (this.#target === null) return
    callEnded(this.#target.state)
    this.#target = null
    this.#waiting = []
    this.#live.mirroring.underWay -= 1
    this.#services.upstreams.release(this.#live)
  }
}

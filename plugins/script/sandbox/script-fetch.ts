import { definitionKey } from '../../../shared/changes.ts'
import type { Fields } from '../../../shared/http1/fields.ts'
import { tcpTargetAt } from '../../../shared/routing/compile/tcp-targets.ts'
import { upstreamOf } from '../../../shared/routing/table.ts'
import type { CompiledUpstream } from '../../../shared/routing/types.ts'
import { callWithSecrets } from '../../../gateway/callers/secrets/call-with-secrets.ts'
import { RequestSecrets } from '../../../gateway/callers/secrets/request-secrets.ts'
import type { Secrets } from '../../../gateway/callers/secrets/secrets.ts'
import type { CurrentTable } from '../../../gateway/base/current-table.ts'
import { fieldLine } from '../../../gateway/request/phases/header-edits.ts'
import { errorReply } from '../../../gateway/http/reply.ts'
import type { ByteStream } from '../../../gateway/http/exchange.ts'
import type {
  UpstreamCall,
  UpstreamFailure,
  UpstreamHandler,
} from '../../../gateway/upstream/connections/upstream-connection.ts'
import type {
  LiveTarget,
  LiveUpstream,
  LiveUpstreams,
} from '../../../gateway/upstream/live-upstreams.ts'
import { callBegan, callEnded } from '../../../gateway/upstream/target-state.ts'
import { SCRIPT_BODY_BYTES_MAX, SCRIPT_FETCH_MS_MAX } from './bounds.ts'
import type { ScriptRequest } from './protocol.ts'
import type { Fetched } from './script-runner.ts'

/** What requests of scripts need of their worker. */
export type FetchServices = {
  readonly upstreams: LiveUpstreams
  readonly current: CurrentTable
  readonly secrets: Pick<Secrets, 'getFor'>
  /** Calls `run` once, after `ms` milliseconds. The returned function cancels the call. */
  readonly after: (ms: number, run: () => void) => () => void
  readonly now: () => number
  readonly warn: (fields: Readonly<Record<string, unknown>>, message: string) => void
}

const SCRIPT = { plugin: 'script', reply: errorReply('PLUGIN_UNUSABLE.secret') }

/** Sends a request of a script to an Upstream. Never rejects: the script gets what goes wrong as an error. */
export async function fetchForScript(
  request: ScriptRequest,
  services: FetchServices,
): Promise<Fetched> {
  const name = request.upstream
  const compiled = upstreamOf(services.current.table, definitionKey('Upstream', name))
  if (compiled === undefined) {
    return refused(request, `there is no Upstream "${name}": scripts reach only Upstreams, by name`)
  }
  if (tcpTargetAt(compiled.spec) !== -1) return refused(request, `"${name}" speaks no HTTP`)
  const { promise, resolve } = Promise.withResolvers<Fetched>()
  new ScriptFetch(request, compiled, services, resolve).start()
  return promise
}

function refused({ id }: ScriptRequest, reason: string): Fetched {
  return { answer: JSON.stringify({ id, error: `fetch: ${reason}` }), body: null }
}

class ScriptFetch implements UpstreamHandler {
  readonly #request: ScriptRequest
  readonly #services: FetchServices
  readonly #resolve: (fetched: Fetched) => void
  readonly #live: LiveUpstream
  readonly #body: Buffer
  readonly #secrets: RequestSecrets
  #target: LiveTarget | null = null
  #call: UpstreamCall | null = null
  #stopTimer: (() => void) | null = null
  #head: { readonly status: number; readonly headers: readonly (readonly [string, string])[] } = {
    status: 0,
    headers: [],
  }
  readonly #pieces: Buffer[] = []
  #bytes = 0

  constructor(
    request: ScriptRequest,
    compiled: CompiledUpstream,
    services: FetchServices,
    resolve: (fetched: Fetched) => void,
  ) {
    this.#request = request
    this.#services = services
    this.#resolve = resolve
    this.#live = services.upstreams.acquire(compiled)
    this.#body = Buffer.from(request.body ?? '')
    this.#secrets = new RequestSecrets(services)
    for (const [placeholder, value] of request.secrets)
      this.#secrets.add(value, SCRIPT, placeholder)
  }

  start(): void {
    const { after, now } = this.#services
    const { compiled, selector } = this.#live
    const target = selector.choose('', [], now())
    if (target === null) {
      this.#fail('no target of the Upstream is there')
      return
    }
    this.#target = target
    callBegan(target.state)
    this.#stopTimer = after(SCRIPT_FETCH_MS_MAX, () => {
      this.#call?.abort()
      this.#fail(`no whole response within ${SCRIPT_FETCH_MS_MAX} ms`)
    })
    const request = {
      method: this.#request.method,
      path: this.#request.path,
      host: target.target.authority,
      lines: this.#request.headers.map(([name, value]) => fieldLine(name, value)).join(''),
      bodyLength: this.#body.length,
      expectsContinue: false,
      upgrade: null,
      needsHttp2: false,
      proxyHeader: null,
      firstByteMs: compiled.firstByteMs,
      idleMs: compiled.idleMs,
      context: null,
    }
    const outgoing = { request, body: this.#body, upstream: compiled, target }
    const call = callWithSecrets(this.#secrets, outgoing, this)
    if ('reason' in call) {
      this.#fail(call.reason)
      return
    }
    this.#call = call
    call.start()
  }

  onReady(): void {
    if (this.#body.length === 0) return
    this.#call?.write(this.#body, 0, this.#body.length)
    this.#call?.end('')
  }

  onInterim(): void {
    // Scripts get the final response.
  }

  onStart(status: number, given: Fields): void {
    const fields = this.#secrets.redact(given)
    const headers = Array.from({ length: fields.count }, (_, at): [string, string] => [
      fields.nameAt(at),
      fields.valueAt(at),
    ])
    this.#head = { status, headers }
  }

  onData(bytes: Buffer, from: number, to: number): boolean {
    this.#bytes += to - from
    if (this.#bytes > SCRIPT_BODY_BYTES_MAX) {
      this.#call?.abort()
      this.#fail(`the response is larger than ${SCRIPT_BODY_BYTES_MAX} bytes`)
      return true
    }
    this.#pieces.push(Buffer.from(bytes.subarray(from, to)))
    return true
  }

  onPause(): void {
    // All of it is needed.
  }

  onWritable(): void {
    // The body was written at once.
  }

  onEnd(): void {
    const { selector } = this.#live
    if (this.#target !== null) {
      if (this.#head.status < 500) selector.succeeded(this.#target)
      else selector.failed(this.#target, this.#services.now())
    }
    const answer = JSON.stringify({ id: this.#request.id, ...this.#head })
    this.#end({ answer, body: Buffer.concat(this.#pieces) })
  }

  /** Never asked for. */
  onUpgrade(_fields: Fields, stream: ByteStream): void {
    stream.destroy()
    this.#fail('the target changed the protocol')
  }

  onError({ code }: UpstreamFailure): void {
    if (this.#target !== null) this.#live.selector.failed(this.#target, this.#services.now())
    this.#fail(code)
  }

  #fail(reason: string): void {
    this.#end(refused(this.#request, reason))
  }

  #end(fetched: Fetched): void {
    this.#stopTimer?.()
    if (this.#target !== null) callEnded(this.#target.state)
    this.#target = null
    this.#services.upstreams.release(this.#live)
    this.#resolve(fetched)
  }
}

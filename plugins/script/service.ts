import { RequestSecrets } from 'raftway/callers'
import { defineService, errorReply, findUpstream, type PluginServices } from 'raftway/plugin'
import {
  SCRIPT_CALLS_MAX,
  SCRIPT_LOG_LINES_MAX,
  SLOW_SCRIPT_CPU_MS,
  SLOW_SCRIPT_MS,
  SCRIPT_BODY_BYTES_MAX,
  SCRIPT_FETCH_MS_MAX,
} from './sandbox/bounds.ts'
import type { ScriptCall, ScriptRequest } from './sandbox/protocol.ts'
import type { ScriptFunction } from './sandbox/sandbox.ts'
import {
  ScriptRunner,
  type CallResult,
  type FetchResponse,
  type Requester,
} from './sandbox/script-runner.ts'
import { encodeHeaders } from './edits.ts'

const SCRIPT = { plugin: 'script', reply: errorReply('PLUGIN_UNUSABLE.secret') }

/** The threads that run the scripts of one worker. */
export const service = defineService({
  inWorker(services, { config }) {
    const scripts = new Scripts(services)
    config.watch(['Api', 'Defaults'], ({ puts }) => {
      const hasScript = puts.some(
        ({ kind, spec }) => usesScript(spec) || (kind === 'Api' && spec.routes.some(usesScript)),
      )
      if (hasScript) scripts.warm()
    })
    return scripts
  },
})

function usesScript({
  plugins,
}: {
  readonly plugins?: { readonly script?: unknown } | undefined
}): boolean {
  return Boolean(plugins?.script)
}

/** A script of a route. */
export type Script = {
  readonly id: number
  /** Name of the API, for logs. */
  readonly api: string
  readonly source: string
  /** The Upstreams that it may call. */
  readonly upstreams: readonly string[]
  /** Null until `ready`. */
  functions: ReadonlySet<ScriptFunction> | null
  /** Why it cannot be called, or null. */
  fault: string | null
  /** Until this time it runs on the thread for slow scripts. */
  slowUntilMs: number
}

/** `busy`: too many calls of the script are pending. */
export type ScriptResult = CallResult | { readonly type: 'busy' }

/** Runs the scripts of a worker's routes, in dedicated threads. */
export class Scripts {
  readonly #services: PluginServices
  readonly #usual: ScriptRunner
  /** For slow scripts, so that they do not delay the others. */
  readonly #slow: ScriptRunner
  #last = 0
  /** Lines that scripts have logged in this second. */
  #logged: { readonly second: number; readonly lines: Map<number, number> } = {
    second: 0,
    lines: new Map(),
  }

  constructor(services: PluginServices) {
    this.#services = services
    const parts: ConstructorParameters<typeof ScriptRunner>[0] = {
      fetch: (request, upstreams) => fetchForScript(request, upstreams, services),
      log: ({ script, api, level, text }) => {
        const line = this.#countLogLine(script)
        const more =
          line === SCRIPT_LOG_LINES_MAX ? { note: 'further lines in this second are dropped' } : {}
        if (line <= SCRIPT_LOG_LINES_MAX)
          services.log(level === 'warn' ? 'warn' : 'info', { api, text, ...more }, 'script output')
      },
      warn: services.warn,
    }
    this.#slow = new ScriptRunner(parts)
    this.#usual = new ScriptRunner(parts, this.#slow)
  }

  /** Registers a script. The thread compiles it immediately. */
  open(given: Pick<Script, 'api' | 'source' | 'upstreams'>): {
    readonly script: Script
    readonly ready: Promise<void>
  } {
    this.#last += 1
    const script: Script = {
      id: this.#last,
      ...given,
      functions: null,
      fault: null,
      slowUntilMs: 0,
    }
    return { script, ready: this.#compile(script) }
  }

  /** `requestId` is for the log. */
  async call(
    script: Script,
    given: Omit<ScriptCall, 'script' | 'api' | 'source'>,
    requestId: string,
    requester: Requester,
  ): Promise<ScriptResult> {
    const nowMs = this.#services.now()
    const runner = nowMs < script.slowUntilMs ? this.#slow : this.#usual
    if (runner.countCalls(script.id) >= SCRIPT_CALLS_MAX) return { type: 'busy' }
    const { id, api, source } = script
    const result = await runner.call({ script: id, api, source, ...given }, requester)
    if (result.cpuMs > SLOW_SCRIPT_CPU_MS) script.slowUntilMs = nowMs + SLOW_SCRIPT_MS
    if (result.type === 'failed' && this.#countLogLine(script.id) <= SCRIPT_LOG_LINES_MAX) {
      this.#services.log('warn', { api, reason: result.reason, requestId }, 'a script failed')
    }
    return result
  }

  /** Starts the thread, so that the first request with a script need not wait for it. */
  warm(): void {
    this.#usual.warm()
  }

  async close(): Promise<void> {
    await Promise.all([this.#usual.close(), this.#slow.close()])
  }

  async #compile(script: Script): Promise<void> {
    const result = await this.#usual.compile(script.id, script.source)
    if (result.type === 'compiled') {
      script.functions = new Set(result.functions)
      return
    }
    script.functions = new Set()
    script.fault = result.reason
    this.#services.warn({ api: script.api, reason: result.reason }, 'a script cannot be used')
  }

  /** Counts a script's log line, and returns its number within the current second, from 1. */
  #countLogLine(script: number): number {
    const second = Math.floor(this.#services.now() / 1_000)
    if (second !== this.#logged.second) this.#logged = { second, lines: new Map() }
    const line = (this.#logged.lines.get(script) ?? 0) + 1
    this.#logged.lines.set(script, line)
    return line
  }
}

/** Sends a script's `fetch` to an Upstream. Never rejects: the script receives a failure as an error. */
async function fetchForScript(
  request: ScriptRequest,
  upstreams: readonly string[],
  services: PluginServices,
): Promise<FetchResponse> {
  const { id, method, path, upstream: name } = request
  const refused = (reason: string): FetchResponse => ({
    answer: JSON.stringify({ id, error: `fetch: ${reason}` }),
    body: null,
  })
  // Nodes have checked that the author may use these Upstreams, but not the others of the gateway.
  if (!upstreams.includes(name))
    return refused(
      `the script may not call "${name}": add this Upstream to the option \`upstreams\``,
    )
  const upstream = findUpstream(services, name)
  if (upstream === null) return refused(`there is no Upstream "${name}"`)
  if (upstream.spec.targets?.some(({ url }) => /^tcp:/i.test(url)))
    return refused(`"${name}" is not an HTTP upstream`)
  const secrets = new RequestSecrets(services)
  for (const [placeholder, value] of request.secrets) secrets.add(value, SCRIPT, placeholder)
  const response = await services.send({
    upstream,
    method,
    path,
    headers: encodeHeaders(request.headers),
    body: Buffer.from(request.body ?? ''),
    secrets,
    timeoutMs: SCRIPT_FETCH_MS_MAX,
    responseBytesMax: SCRIPT_BODY_BYTES_MAX,
  })
  if (response.failure !== null) return refused(response.failure.reason)
  const { body, status } = response
  const headers = response.headers.rawEntries()
  return { answer: JSON.stringify({ id, status, headers }), body }
}

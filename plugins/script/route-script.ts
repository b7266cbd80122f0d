import { getRequestSecrets } from 'raftway/callers'
import type { BodyRules } from 'raftway/content'
import {
  assignRequestId,
  pluginErrorReply,
  RequestState,
  withReason,
  type PluginServices,
  type PluginSite,
  type Reply,
  type RequestContext,
} from 'raftway/plugin'
import { getSchedulingKey } from 'raftway/util'
import type { Changes } from './sandbox/changes.ts'
import { readOutput } from './sandbox/read-output.ts'
import type { ScriptBody, ScriptFunction } from './sandbox/sandbox.ts'
import { type Script, service } from './service.ts'
import { secretsInScript } from './names.ts'
import { scriptReply } from './edits.ts'
import plugin from './plugin.ts'
import { requestFacts, type RequestFacts, type ResponseFacts } from './message.ts'

const FAILED = pluginErrorReply(plugin, 'SCRIPT_FAILED')
const SCRIPT = { plugin: 'script', reply: FAILED }
/** What a script throws may contain a credential of the request, so only the log gets it. */
const THREW = withReason(
  FAILED,
  'the script threw an error or exceeded a limit: the log of the gateway has it, with the request id',
)
const BUSY = pluginErrorReply(plugin, 'SCRIPT_BUSY')

/** Per-request state, kept between function calls. */
type ScriptState = {
  readonly facts: RequestFacts
  state: unknown
  /** Changes to the request for the target. Null: none. */
  changes: Changes | null
}

/** The arguments of the functions, in addition to the request. */
type CallArguments = {
  /** Absent until there is a response. */
  readonly response?: ResponseFacts
  /** The response body if there is a response, otherwise the request body. */
  readonly body?: Buffer
  /** Whether the result is no longer needed. Default: the request has ended without a response. */
  readonly hasLeft?: () => boolean
}

/** The changes that the functions made, or the reply that they returned. `body` is null if it is unchanged. */
export type ScriptChanges =
  | { readonly reply: Reply }
  | { readonly reply: null; readonly changes: Changes; readonly body: ScriptBody }

const UNCHANGED: ScriptChanges = { reply: null, changes: { headers: [] }, body: null }

/** Whether a request has ended because its client left. */
export function isAbandoned({ isOver, response: { status } }: RequestContext): boolean {
  return isOver && status === 0
}

/** A script on routes, reused across requests. */
export class RouteScript {
  readonly bodies: BodyRules
  readonly #services: PluginServices
  readonly #addTime: PluginSite['addTime']
  readonly #script: Script
  readonly #ready: Promise<void>
  readonly #secretNames: readonly string[]
  readonly #states = new RequestState<ScriptState>()

  constructor(
    { source, upstreams }: Pick<Script, 'source' | 'upstreams'>,
    { api, addTime }: PluginSite,
    bodies: BodyRules,
    services: PluginServices,
  ) {
    this.bodies = bodies
    this.#addTime = addTime
    const { script, ready } = services.service(service).open({ api, source, upstreams })
    this.#services = services
    this.#script = script
    this.#ready = ready
    this.#secretNames = secretsInScript(source)
  }

  /** Whether the script has a function. Known from the phase `request` on. */
  has(name: ScriptFunction): boolean {
    return this.#script.functions?.has(name) === true
  }

  /** Whether the request has reached the script. */
  hasBegun(context: RequestContext): boolean {
    return this.#states.get(context) !== undefined
  }

  stateOf(context: RequestContext): ScriptState {
    return (
      this.#states.get(context) ??
      this.#states.set(context, { facts: requestFacts(context), state: {}, changes: null })
    )
  }

  /** Waits until the script has been compiled. Returns a reply if it cannot be compiled. */
  ready(): Reply | null | Promise<Reply | null> {
    if (this.#script.functions === null) return this.#ready.then(() => this.ready())
    return this.#script.fault === null
      ? null
      : withReason(FAILED, `the script does not compile: ${this.#script.fault}`)
  }

  /** Calls the listed functions that the script defines, in order. Never rejects. */
  async call(
    context: RequestContext,
    wanted: readonly ScriptFunction[],
    { response, body, hasLeft = () => isAbandoned(context) }: CallArguments = {},
  ): Promise<ScriptChanges> {
    const names = wanted.filter((name) => this.has(name))
    if (names.length === 0) return UNCHANGED
    const course = this.stateOf(context)
    const id = assignRequestId(context)
    const input = {
      names,
      request: { id, ...course.facts, headers: JSON.stringify(course.facts.headers) },
      response: response ?? null,
      state: course.state,
      seed: this.#services.random.next(),
    }
    const given = {
      input: JSON.stringify(input),
      body: body ?? null,
      bodyBytesMax: this.bodies.bytesMax,
      secrets: this.#secrets(),
      isForTarget: response === undefined,
    }
    const result = await this.#services.service(service).call(this.#script, given, id, {
      key: getSchedulingKey(context),
      upstreams: this.#script.upstreams,
      hasLeft,
      onRun: (ms) => this.#addTime(context, ms),
    })
    if (result.type === 'busy' || result.type === 'dropped') return { reply: BUSY }
    const output = result.type === 'failed' ? null : readOutput(result.output)
    if (result.type === 'failed' || output === null) return { reply: THREW }
    for (const [placeholder, value] of result.secrets) {
      getRequestSecrets(context, this.#services).add(value, SCRIPT, placeholder)
    }
    course.state = output.state
    if (output.reply !== undefined) return { reply: scriptReply(output.reply, result.body) }
    return { reply: null, changes: output.changes ?? { headers: [] }, body: result.body }
  }

  /** Only the Secrets that exist. A script that reads any other one fails. */
  #secrets(): Readonly<Record<string, string>> {
    const { secrets } = this.#services
    return Object.fromEntries(
      this.#secretNames.flatMap((name) => {
        const text = secrets.get(name)
        return text === null ? [] : [[name, text]]
      }),
    )
  }
}

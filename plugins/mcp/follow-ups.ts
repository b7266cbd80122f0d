// Without a session, a call continues in later requests: a round brings back `requestState`, and a poll the `taskId`. Responses get a
// tag at the end of these values: VALUE.rw.GRANT.TARGET.SIGNATURE. The grant says which request is free of limits.
import { randomBytes } from 'node:crypto'
import { asObject, type JsonObject } from 'raftway/content'
import { AddressThrottle, claimOnce } from 'raftway/counters'
import type { PluginServices, RequestContext } from 'raftway/plugin'
import { isObject, parseExactly } from './messages.ts'
import type { McpSessions } from './sessions.ts'

/** Later rounds of one MCP call that limits do not count. @limit Other plugins */
const MCP_FREE_ROUNDS_MAX = 10
/** Time within which the next round of an MCP call is not counted. @limit Other plugins */
const MCP_FREE_ROUND_MS_MAX = 15 * 60_000
/** Requests per minute that limits do not count, for each caller and API at one gateway. */
const ALLOWANCES = { lists: 60, polls: 1_200 }

/** Begins every tag. */
export const TAG_MARK = '.rw.'

const LIST = /^(?:tools|prompts|resources|resources\/templates)\/list$/
const POLL = /^tasks\/(?:get|result|update|cancel)$/
/** Members that lead to task ids, below those of the message. The others, such as `arguments`, hold the application's data. */
const TASK_PATH = /^(?:tasks?|taskIds?|notifications|_meta|.+\/related-task)$/
const TASK_DEPTH_MAX = 5

type Tag = { readonly value: string; readonly grant: string; readonly token: string }

/** Returns the parts of a tagged value. Null: no gateway of this cluster has tagged it. */
export function readTag(text: unknown, sessions: McpSessions): Tag | null {
  const { id = '', token = '' } = (typeof text === 'string' && sessions.read(text)) || {}
  const at = id.lastIndexOf(TAG_MARK)
  return at < 0 ? null : { value: id.slice(0, at), grant: id.slice(at + TAG_MARK.length), token }
}

/** Counts a request against its caller's allowance. False: that is used up. */
export function spendAllowance(
  kind: keyof typeof ALLOWANCES,
  context: RequestContext,
  services: PluginServices,
): boolean {
  const rule = {
    name: `mcp ${kind} ${context.route?.api}`,
    limit: ALLOWANCES[kind],
    windowMs: 60_000,
  }
  return new AddressThrottle(rule, services).count(callerOf(context)) === 0
}

/** Removes the tags from one request, and adds them to its response. */
export class FollowUps {
  /** The token of the target that began the call. Null: the request continues none. */
  target: string | null = null
  readonly #context: RequestContext
  readonly #sessions: McpSessions
  readonly #services: PluginServices
  /** The request as the client sent it. */
  readonly #body: Buffer
  /** The tagged task ids of the request, by the server's. They stay the same, whichever target responds. */
  readonly #tasks = new Map<string, string>()
  /** Rounds since the last one that was counted. */
  #round = 0

  constructor(
    body: Buffer,
    context: RequestContext,
    sessions: McpSessions,
    services: PluginServices,
  ) {
    this.#body = body
    this.#context = context
    this.#sessions = sessions
    this.#services = services
  }

  /** Returns the message with the server's own values. */
  untag(message: JsonObject): unknown {
    const params = asObject(message['params'])
    const state = readTag(params['requestState'], this.#sessions)
    this.target = state?.token ?? null
    const restored = state && {
      ...message,
      params: { ...params, requestState: state.value || undefined },
    }
    return mapTaskIds(restored ?? message, (id) => {
      const tag = readTag(id, this.#sessions)
      if (tag === null) return id
      this.target ??= tag.token
      this.#tasks.set(tag.value, id)
      return tag.value
    })
  }

  /** Whether limits must not count the message. That uses up its tag, or part of an allowance. */
  async claim(message: JsonObject): Promise<boolean> {
    const [context, services] = [this.#context, this.#services]
    const method = String(message['method'])
    const { requestState, taskId } = asObject(message['params'])
    if (LIST.test(method)) return spendAllowance('lists', context, services)
    if (POLL.test(method)) {
      const isInSession = context.exchange.header('mcp-session-id') !== undefined
      const isOwn = isInSession || readTag(taskId, this.#sessions)?.grant === this.#bind('task')
      return isOwn && spendAllowance('polls', context, services)
    }
    const grant = readTag(requestState, this.#sessions)?.grant ?? ''
    const stamp = grant.split('.', 3)
    const [round = 0, issuedAtMs = 0] = stamp.map(Number)
    const isValid =
      round <= MCP_FREE_ROUNDS_MAX &&
      services.epochMs() - issuedAtMs < MCP_FREE_ROUND_MS_MAX &&
      grant === this.#grantRound(stamp, message)
    // Kept longer than it is valid, because the clocks of gateways differ.
    const once = { api: context.route?.api ?? '', id: grant, keptMs: 2 * MCP_FREE_ROUND_MS_MAX }
    if (!isValid || !(await claimOnce(once, services))) return false
    this.#round = round
    return true
  }

  /** Tags a message of the target with this token. Null: it stays as it is. */
  tag(text: string, token: string): string | null {
    const message = /"(?:input_required|taskIds?)"/.test(text) && parseExactly(text)
    if (!isObject(message)) return null
    const tagged = (value: string, grant: string): string =>
      this.#sessions.tagged({ id: value + TAG_MARK + grant, token })
    const result = asObject(message['result'])
    if (result['resultType'] !== 'input_required')
      return JSON.stringify(
        mapTaskIds(message, (id) => this.#tasks.get(id) ?? tagged(id, this.#bind('task'))),
      )
    // A server may ask without any state. The client then gets only the tag.
    const state = typeof result['requestState'] === 'string' ? result['requestState'] : ''
    const stamp = [
      this.#round + 1,
      Math.floor(this.#services.epochMs()),
      randomBytes(8).toString('hex'),
    ]
    const grant = this.#grantRound(stamp.map(String), asObject(parseExactly(this.#body.toString())))
    return JSON.stringify({ ...message, result: { ...result, requestState: tagged(state, grant) } })
  }

  /** `stamp` is the number of the round, the time, and a nonce. A round repeats all parameters of its call. */
  #grantRound(stamp: readonly string[], { method, params }: JsonObject): string {
    const repeated = Object.entries(asObject(params))
      .filter(([name]) => !['requestState', 'inputResponses', '_meta'].includes(name))
      .toSorted(([a], [b]) => (a < b ? -1 : 1))
    return [...stamp, this.#bind([stamp, method, repeated])].join('.')
  }

  /** Signs a subject for this caller and route. */
  #bind(subject: unknown): string {
    const { exchange, route } = this.#context
    return this.#sessions.sign(
      JSON.stringify([callerOf(this.#context), route?.name, exchange.path, subject]),
    )
  }
}

function callerOf({ exchange, identity }: RequestContext): string {
  return identity?.key
    ? `caller ${identity.consumer?.name ?? identity.key}`
    : exchange.clientAddress
}

function mapTaskIds(value: unknown, map: (id: string) => string, name = '', depth = 0): unknown {
  if (typeof value === 'string') return name.startsWith('taskId') ? map(value) : value
  if (depth > TASK_DEPTH_MAX) return value
  if (Array.isArray(value)) return value.map((each) => mapTaskIds(each, map, name, depth + 1))
  const paths = isObject(value)
    ? Object.entries(value).filter(([key]) => depth === 0 || TASK_PATH.test(key))
    : []
  const mapped = paths.map(([key, each]) => [key, mapTaskIds(each, map, key, depth + 1)])
  return mapped.length === 0 ? value : { ...asObject(value), ...Object.fromEntries(mapped) }
}

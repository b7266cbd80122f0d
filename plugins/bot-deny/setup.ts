import { compileRegex } from 'raftway/content'
import { errorReply, withReason, type Check, type Setup } from 'raftway/plugin'
import { DecisionCache } from 'raftway/util'
import type { BotDenyOptions, UserAgentPattern } from './options.ts'
import type plugin from './plugin.ts'

export const setup: Setup<typeof plugin> = (options) => ({
  request: botDeny(options),
})

/** Refuses clients whose User-Agent matches `deny` and does not match `allow`. */
function botDeny({ deny, allow = [], missing, status }: BotDenyOptions): Check {
  const plain = withReason(errorReply('BOT_DENIED'), 'the User-Agent matches `deny` of bot-deny')
  const refusal = status === undefined ? plain : { ...plain, status }
  const allowed = allow.map(compileMatcher)
  const denied = deny.map(compileMatcher)
  const withNone =
    missing === 'deny'
      ? withReason(refusal, 'the request has no User-Agent, which bot-deny requires')
      : undefined
  const decisions = new DecisionCache(
    (agent) => !allowed.some((test) => test(agent)) && denied.some((test) => test(agent)),
  )
  return ({ exchange }) => {
    const agent = exchange.header('user-agent')
    if (agent === undefined || agent === '') return withNone
    return decisions.of(agent) ? refusal : undefined
  }
}

function compileMatcher(pattern: UserAgentPattern): (agent: string) => boolean {
  if (typeof pattern === 'string') {
    const text = pattern.toLowerCase()
    return (agent) => agent.toLowerCase().includes(text)
  }
  const compiled = compileRegex(pattern.regex)
  // The definition was validated. If this version still cannot compile the pattern, it fails closed.
  return compiled.ok ? (agent) => compiled.regex.test(agent) : () => true
}

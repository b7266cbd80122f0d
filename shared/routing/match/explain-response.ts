import type { PluginSet } from '../../plugins/schema.ts'
import type { ExplainedResponse } from '../types.ts'

/**
 * Returns the response that the gateway sends instead of forwarding, as far as the definitions alone determine it. The caller and its
 * request rate are unknown here. Null if the request is forwarded to the target.
 */
export function explainResponse(
  plugins: PluginSet | null,
  atMs: number | undefined,
): ExplainedResponse | null {
  const { brownout, deprecation, reply } = plugins ?? {}
  if (atMs !== undefined) {
    const periods = brownout?.periods ?? []
    const isOff = periods.some(
      ({ from, until }) => Date.parse(from) <= atMs && atMs < Date.parse(until),
    )
    if (isOff) return { plugin: 'brownout', status: 410 }
    const { refuse, sunset } = deprecation ?? {}
    const isOver = refuse === true && sunset !== undefined && Date.parse(sunset) <= atMs
    if (isOver) return { plugin: 'deprecation', status: 410 }
  }
  if (reply === undefined) return null
  // The example that a mock chooses depends on the client's headers.
  if (reply.openapi !== undefined) return { plugin: 'reply' }
  return { plugin: 'reply', status: reply.status ?? (reply.redirect === undefined ? 200 : 307) }
}

import { describeDuration, parseDuration } from '#shared/text/duration.ts'
import { asObject } from '#shared/text/json.ts'
import { limitText } from '../../consumers/limit-text.ts'

/** The essence of a plugin's options in a few words. Empty if there is nothing short to say. */
export function pluginText(options: unknown, currency: string): string {
  if (options === false) return 'disabled'
  const { limits, quotas, origins, networks, issuers, defaultTtl } = asObject(options)
  const counted = limits ?? quotas
  if (Array.isArray(counted))
    return counted.map((each) => limitText(Object(each), currency)).join(', ')
  if (typeof defaultTtl === 'string' && parseDuration(defaultTtl) !== null)
    return describeDuration(defaultTtl)
  const listed = origins ?? networks ?? issuers
  if (!Array.isArray(listed) || typeof listed[0] !== 'string') return ''
  return listed.length === 1 ? listed[0] : `${listed[0]} and ${listed.length - 1} more`
}

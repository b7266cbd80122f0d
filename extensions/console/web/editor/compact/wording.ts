import { asObject } from '#shared/text/json.ts'
import { durationText } from '../../components/durations.ts'
import { limitText } from '../../consumers/limit-text.ts'

/** The essence of a plugin's options in a few words. Empty if there is nothing short to say. */
export function pluginText(options: unknown, currency: string): string {
  if (options === false) return 'disabled'
  const { limits, quotas, origins, networks, issuers, defaultSeconds } = asObject(options)
  const counted = limits ?? quotas
  if (Array.isArray(counted))
    return counted.map((each) => limitText(Object(each), currency)).join(', ')
  if (typeof defaultSeconds === 'number') return durationText(defaultSeconds * 1_000)
  const listed = origins ?? networks ?? issuers
  if (!Array.isArray(listed) || typeof listed[0] !== 'string') return ''
  return listed.length === 1 ? listed[0] : `${listed[0]} and ${listed.length - 1} more`
}

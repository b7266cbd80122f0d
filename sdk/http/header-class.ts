import { FIELD, fieldIdOfName } from '#gateway/http/http1/field-names.ts'

/**
 * Classifies a lower-case header name. `gateway`: the gateway interprets it, like Host. `proxy`: only proxies may send it, like
 * Forwarded. `other`: any other header.
 */
export function classifyHeader(name: string): 'gateway' | 'proxy' | 'other' {
  const id = fieldIdOfName(name)
  if (id === FIELD.OTHER) return 'other'
  return id === FIELD.OF_PROXIES ? 'proxy' : 'gateway'
}

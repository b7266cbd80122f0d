import { RECORD_TEXT_CHARS_MAX } from '../../../shared/limits.ts'
import type { QueryForm } from './settings.ts'

/**
 * Returns a query string for the access record. Values may be keys or tokens, and so may parameters without `=`. With
 * `mask`, only names remain.
 */
export function recordedQuery(query: string, form: QueryForm): string {
  if (query === '' || form === 'none') return ''
  const cut = query.length > RECORD_TEXT_CHARS_MAX ? query.slice(0, RECORD_TEXT_CHARS_MAX) : query
  return form === 'all' ? cut : masked(cut)
}

const AMPERSAND = 38
const EQUALS = 61

function masked(query: string): string {
  let text = ''
  let nameFrom = 0
  let nameEnd = -1
  for (let at = 0; at <= query.length; at++) {
    const code = at === query.length ? AMPERSAND : query.charCodeAt(at)
    if (code === EQUALS && nameEnd === -1) nameEnd = at
    if (code !== AMPERSAND) continue
    if (nameFrom > 0) text += '&'
    text += nameEnd === -1 ? '*' : `${query.slice(nameFrom, nameEnd)}=*`
    nameFrom = at + 1
    nameEnd = -1
  }
  return text
}

/**
 * Returns a Referer for the access record. Its query follows the same rule. A user name and password are always
 * removed.
 */
export function recordedReferer(referer: string, form: QueryForm): string {
  const question = referer.indexOf('?')
  const whole = question === -1 ? referer : referer.slice(0, question)
  const hash = whole.indexOf('#')
  const bare = (hash === -1 ? whole : whole.slice(0, hash))
    .replace(/^([a-z]+:\/\/)[^/]*@/i, '$1')
    .slice(0, RECORD_TEXT_CHARS_MAX)
  if (question === -1 || form === 'none') return bare
  return `${bare}?${recordedQuery(referer.slice(question + 1).split('#', 1)[0] ?? '', form)}`
}

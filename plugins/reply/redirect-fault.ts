import { parseValueTemplate } from '../../shared/text/value-template.ts'

/** Where the host of an address ends and its path begins. It may be the host that the client called. */
const HOST = /^(?:https?:\/\/[^/?#\\{}\s]+|\{\{\s*request\.origin\s*\}\})/i

/**
 * Returns why an address is invalid for a redirect, in one sentence, or null. Clients control most variables, so no variable may
 * determine the host.
 */
export function redirectFault(text: string): string | null {
  const parsed = parseValueTemplate(text)
  if (!parsed.ok) return parsed.reason
  for (const part of parsed.template) {
    if (typeof part === 'object' && part.name === 'secret')
      return 'contains a Secret, which is allowed only in requests'
  }
  if (/.\{\{\s*request\.origin\b/s.test(text))
    return 'may contain {{request.origin}} only at the beginning'
  // A browser reads `/\` as `//`, and what follows as a host.
  if (/^\/(?![/\\])/.test(text)) return null
  const [host] = HOST.exec(text) ?? []
  if (host === undefined) {
    return /^https?:\/\//i.test(text)
      ? 'must have a fixed host after http:// or https://'
      : 'must begin with "/", http:// or https://'
  }
  const rest = text.slice(host.length)
  if (rest === '' || /^[/?#]/.test(rest) || /^\{\{\s*request\.uri\s*\}\}/.test(rest)) return null
  return `must have a "/" between ${host} and what follows, or a client could choose the host`
}

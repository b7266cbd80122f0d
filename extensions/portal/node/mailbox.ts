import { domainToASCII } from 'node:url'

/** A mail address, and the mailbox that it delivers to. */
export type Mailbox = {
  /** In lower case, with the domain in ASCII. */
  readonly address: string
  /** The same for all spellings that usually reach one person. */
  readonly id: string
  readonly domain: string
}

/** Narrower than RFC 5321: quotes, `%` and `!` can route a mail elsewhere, and commas separate addresses. */
const LOCAL_PART = /^[a-z0-9_][a-z0-9_'+=-]*(?:\.[a-z0-9_'+=-]+)*$/
const DOMAIN = /^(?:[a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?\.)+[a-z][a-z0-9-]{0,61}[a-z0-9]$/

/** Returns null if the text is not a single plain address. */
export function readMailbox(text: string): Mailbox | null {
  const [, local = '', host = ''] =
    /^([\x21-\x7e]{1,64})@([^\s@/\\?#%:]{1,253})$/.exec(text.trim()) ?? []
  const [name, ascii] = [local.toLowerCase(), domainToASCII(host)]
  const address = `${name}@${ascii}`
  if (!LOCAL_PART.test(name) || !DOMAIN.test(ascii) || address.length > 254) return null
  const [base = ''] = name.split('+')
  if (ascii !== 'gmail.com' && ascii !== 'googlemail.com')
    return { address, id: `${base}@${ascii}`, domain: ascii }
  // Gmail ignores dots.
  return { address, id: `${base.replaceAll('.', '')}@gmail.com`, domain: 'gmail.com' }
}

import { hash } from 'node:crypto'
import type { Fields } from '../../http/http1/fields.ts'
import { readLines } from '../../http/http1/read-lines.ts'
import type { Reply } from '../../http/reply.ts'
import { Placeholders, type SecretValue } from './placeholders.ts'
import type { Secrets } from './secrets.ts'

/** The plugin that adds a Secret to a request, and its reply if the Secret may not be sent. */
export type SecretUser = { readonly plugin: string; readonly reply: Reply }

type Dependencies = {
  readonly secrets: Pick<Secrets, 'getFor'>
  readonly warn: (fields: Readonly<Record<string, unknown>>, message: string) => void
}

/** A Secret in a request. */
export type UsedSecret = SecretValue & { readonly user: SecretUser }

/** Response headers in which servers repeat the URL of the request. */
const URL_FIELDS = /^(?:location|content-location|link|refresh)$/i

/** Returns the Secrets of a request. Creates them on first use. */
export function getRequestSecrets(
  { outgoing }: { readonly outgoing: { secrets: RequestSecrets | null } },
  dependencies: Dependencies,
): RequestSecrets {
  return (outgoing.secrets ??= new RequestSecrets(dependencies))
}

/**
 * The Secrets in one request. Plugins, the cache, records and internal APIs see only placeholders. Only `callWithSecrets` inserts the
 * values.
 */
export class RequestSecrets {
  readonly dependencies: Dependencies
  readonly placeholders = new Placeholders<UsedSecret>()
  /** Values that were sent in a URL, in each form in which a server may repeat them. */
  readonly inUrl = new Set<string>()

  constructor(dependencies: Dependencies) {
    this.dependencies = dependencies
  }

  /** Returns a placeholder to use in the path, the query, a header or a buffered body. A script supplies its own. */
  add(value: SecretValue, user: SecretUser, placeholder?: string): string {
    return this.placeholders.add({ ...value, user }, placeholder)
  }

  /** Replaces placeholders with hashes, so that equal requests have equal cache keys. */
  hashed(text: string): string {
    return this.placeholders.open(text, (value) => hash('sha256', `cache key ${value}`, 'hex'))
  }

  /**
   * Removes Secrets from the response headers that repeat the URL, as a redirect to the same path with a slash does. If the target
   * has encoded a Secret in another way, the whole header is removed.
   */
  redact(fields: Fields): Fields {
    if (this.inUrl.size === 0) return fields
    const forms = [...this.inUrl]
    let lines = ''
    for (let at = 0; at < fields.count; at++) {
      const [name, given] = [fields.nameAt(at), fields.valueAt(at)]
      const secrets = URL_FIELDS.test(name) ? forms : []
      const value = secrets.reduce((text, form) => text.replaceAll(form, 'redacted'), given)
      if (!secrets.some((form) => decoded(value).includes(decoded(form))))
        lines += `${name}: ${value}\r\n`
    }
    return readLines(lines)
  }
}

/** Undoes percent-encoding, also repeated, and the differences between the encodings of paths and forms. */
function decoded(text: string): string {
  const bytes = text.replaceAll(/%(?:25)*([\da-f]{2})/gi, (_all, hex: string) =>
    String.fromCharCode(Number.parseInt(hex, 16)),
  )
  return bytes.replaceAll('+', ' ').toLowerCase()
}

// Source: the user guide and the annotation parsers of ingress-nginx 1.15.
import type { Ingress } from '../objects.ts'
import { Fault } from '../translate/output.ts'
import { expand, type Variables } from './variables.ts'

/** Of all annotations of ingress-nginx. */
export const PREFIX = 'nginx.ingress.kubernetes.io/'

const matchAny = (...names: readonly string[]): RegExp => new RegExp(`^(?:${names.join('|')})$`)

/** If one of these cannot be translated, its paths are closed. A redirect or a rewrite may hide a part of the backend. */
const PROTECTING = matchAny(
  '(?:allow|white|deny)list-source-range',
  'auth-(?:type|secret|secret-type|url|method|proxy-set-headers|request-redirect|tls-secret|tls-match-cn)',
  '(?:auth|configuration|server|modsecurity)-snippet',
  'backend-protocol',
  'canary(?:-.+)?',
  'custom-headers',
  'enable-(?:global-auth|modsecurity|owasp-core-rules)',
  '(?:permanent|temporal)-redirect',
  'proxy-ssl-secret',
  'rewrite-target',
  'ssl-passthrough',
  'upstream-vhost',
)

/** An empty value of these is probably a mistake in a chart. For all others it means the default. */
const NEVER_EMPTY = matchAny(
  '(?:allow|white|deny)list-source-range',
  'auth-(?:type|url|tls-secret)',
)

/** Annotations of ingress-nginx that do not control access, and that Raftway does not support. */
const UNSUPPORTED = matchAny(
  'affinity-(?:mode|canary-behavior)',
  'auth-(?:always-set-cookie|cache-(?:key|duration)|keepalive(?:-requests|-share-vars|-timeout)?)',
  'auth-tls-(?:error-page|verify-depth)',
  'client-body-buffer-size',
  'connection-proxy-header',
  'custom-http-errors',
  'default-backend',
  'disable-proxy-intercept-errors',
  'enable-(?:access-log|rewrite-log|opentelemetry)',
  'fastcgi-(?:index|params-configmap)',
  'http2-push-preload',
  'limit-(?:rate|rate-after)',
  'mirror-(?:target|host|request-body)',
  'modsecurity-transaction-id',
  'opentelemetry-(?:trust-incoming-span|operation-name)',
  'preserve-trailing-slash',
  'proxy-(?:buffering|buffer-size|buffers-number|busy-buffers-size|max-temp-file-size)',
  'proxy-(?:cookie-(?:domain|path)|http-version|next-upstream(?:-timeout|-tries)?|redirect-(?:from|to))',
  'proxy-ssl-(?:ciphers|protocols|server-name|verify-depth)',
  'relative-redirects',
  'service-upstream',
  'session-cookie-(?:change-on-failure|conditional-samesite-none|domain|secure)',
  'ssl-(?:ciphers|prefer-server-ciphers)',
  'stream-snippet',
  'upstream-hash-by-subset(?:-size)?',
  'use-port-in-redirects',
)

/** Annotations that are read only together with another one, as in ingress-nginx. */
const DEPENDENT: Readonly<Record<string, RegExp>> = {
  'auth-type': matchAny('auth-(?:secret|secret-type|realm)'),
  'auth-tls-secret': matchAny('auth-tls-(?:verify-client|match-cn|pass-certificate-to-upstream)'),
  'auth-url': matchAny(
    'auth-(?:method|signin|signin-redirect-param|snippet|response-headers|proxy-set-headers|request-redirect)',
  ),
}

/** Something that the owner of an Ingress should know. */
export type Problem = {
  readonly reason: string
  readonly message: string
  /** The paths respond with 503, because serving them could expose something. */
  readonly closes: boolean
  /** The annotation that causes it, without the prefix. */
  readonly annotation?: string
}

/** Reads the ingress-nginx annotations of one Ingress, by their names without the prefix. An invalid value is undefined, and a problem. */
export class Annotations {
  readonly #values: ReadonlyMap<string, string>
  readonly #namespace: string
  readonly #read = new Set<string>()
  readonly #problems: Problem[] = []

  constructor({ metadata: { annotations = {}, namespace = '' } }: Ingress) {
    const own = Object.entries(annotations)
      .filter(([key]) => key.startsWith(PREFIX))
      .map(([key, value]) => [key.slice(PREFIX.length), value.trim()] as const)
    this.#values = new Map(own.filter(([name, value]) => value !== '' || NEVER_EMPTY.test(name)))
    this.#namespace = namespace
  }

  text(name: string): string | undefined {
    this.#read.add(name)
    return this.#values.get(name)
  }

  /** `what` completes "must be". */
  matching(name: string, pattern: RegExp, what: string): string | undefined {
    const value = this.text(name)
    return value === undefined || pattern.test(value) ? value : this.reject(name, `must be ${what}`)
  }

  /** Accepts the spellings of Go's ParseBool. */
  flag(name: string): boolean | undefined {
    const value = this.matching(name, /^(?:true|false|[tf01])$/i, '"true" or "false"')
    return value === undefined ? undefined : /^[t1]/i.test(value)
  }

  number(name: string): number | undefined {
    const value = this.matching(name, /^\d{1,9}$/, 'a whole number, without a unit')
    return value === undefined ? undefined : Number(value)
  }

  /** Splits a value at its commas. */
  list(name: string): readonly string[] | undefined {
    return this.text(name)
      ?.split(',')
      .map((item) => item.trim())
      .filter((item) => item !== '')
  }

  /** Like `list`, without the items that do not match. `what` completes "is not". */
  filteredList(name: string, pattern: RegExp, what: string): readonly string[] | undefined {
    return this.list(name)?.filter((item) => {
      if (!pattern.test(item))
        this.note(name, `contains "${item}", which is not ${what}, and is ignored`)
      return pattern.test(item)
    })
  }

  /** Reads a value with nginx variables, as a template. */
  template(name: string, variables: Variables): string | undefined {
    return this.translated(name, (value) => expand(value, variables))
  }

  translated<T>(name: string, translate: (value: string) => T | Fault): T | undefined {
    const value = this.text(name)
    const result = value === undefined ? undefined : translate(value)
    return result instanceof Fault ? this.reject(name, result.message) : result
  }

  /** Reads `NAME` or `NAMESPACE/NAME` of a Secret or ConfigMap, and returns the latter. Other namespaces are refused. */
  reference(name: string): string | undefined {
    const value = this.matching(name, /^(?:[\w-]+\/)?[\w.-]+$/, 'NAME or NAMESPACE/NAME')
    const key = value === undefined || value.includes('/') ? value : `${this.#namespace}/${value}`
    if (key === undefined || key.startsWith(`${this.#namespace}/`)) return key
    return this.reject(name, `refers to another namespace: copy ${key} to ${this.#namespace}`)
  }

  /** Reports a value that cannot be used. */
  reject(name: string, fault: string): undefined {
    const closes = PROTECTING.test(name)
    this.#add('InvalidAnnotation', name, closes ? fault : `${fault}. It is ignored`, closes)
  }

  /** Reports a difference from ingress-nginx that exposes nothing. */
  note(name: string, difference: string): void {
    this.#add('UnsupportedAnnotation', name, difference, false)
  }

  /** Call it last: an annotation that nothing has read has no effect. */
  problems(): readonly Problem[] {
    for (const name of [...this.#values.keys()].sort()) {
      if (this.#read.has(name)) continue
      const [needed] = Object.entries(DEPENDENT).find(([, names]) => names.test(name)) ?? []
      if (needed !== undefined) this.note(name, `has no effect without a valid ${needed}`)
      else if (UNSUPPORTED.test(name)) this.note(name, 'is not supported, and has no effect')
      else
        this.#add(
          'UnknownAnnotation',
          name,
          'is ignored, as in ingress-nginx 1.15: check its spelling',
          false,
        )
    }
    return this.#problems
  }

  #add(reason: string, annotation: string, text: string, closes: boolean): void {
    const message = `the annotation ${PREFIX}${annotation} ${text}`
    this.#problems.push({ reason, message, closes, annotation })
  }
}

// Source: the ingress-nginx user guide, "Annotations".
import type { Ingress } from '../objects.ts'

const PREFIX = 'nginx.ingress.kubernetes.io/'

/** Unsupported annotations that cannot restrict access. Any other unsupported one closes the paths of its Ingress. */
const HARMLESS = new RegExp(
  `^(?:${[
    'affinity-(?:mode|canary-behavior)',
    'client-body-buffer-size',
    'connection-proxy-header',
    'enable-(?:access-log|rewrite-log|opentelemetry|opentracing)',
    'from-to-www-redirect',
    'http2-push-preload',
    'load-balance',
    'open(?:telemetry|tracing)-(?:trust-incoming-span|operation-name)',
    'preserve-trailing-slash',
    'proxy-(?:buffering|buffer-size|buffers-number|busy-buffers-size|max-temp-file-size|request-buffering)',
    'proxy-(?:http-version|next-upstream(?:-timeout|-tries)?|redirect-(?:from|to))',
    'service-upstream',
    'session-cookie-(?:change-on-failure|conditional-samesite-none|domain|secure)',
    'upstream-hash-by(?:-subset(?:-size)?)?',
    'use-port-in-redirects',
  ].join('|')})$`,
)

/** Something that the owner of an Ingress should know. */
export type Problem = {
  readonly reason: string
  readonly message: string
  /** The paths respond with 503, because serving them could expose something. */
  readonly closes: boolean
}

/** Reads the ingress-nginx annotations of one Ingress, by their names without the prefix. An invalid value is undefined, and a problem. */
export class Annotations {
  readonly #values: ReadonlyMap<string, string>
  readonly #read = new Set<string>()
  readonly #problems: Problem[] = []

  constructor({ metadata: { annotations = {} } }: Ingress) {
    const own = Object.entries(annotations).filter(([key]) => key.startsWith(PREFIX))
    this.#values = new Map(own.map(([key, value]) => [key.slice(PREFIX.length), value.trim()]))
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

  /**
   * Reads a value that goes into a template, and replaces the nginx variables in it. Braces are refused, so that an annotation can
   * never name a variable such as a Secret.
   */
  template(name: string, variables: Readonly<Record<string, string>>): string | undefined {
    const value = this.text(name)?.replaceAll(/\$\{([a-z_]+)\}(?!\w)/g, '$$$1')
    if (value === undefined) return undefined
    if (/[{}]/.test(value)) return this.reject(name, 'must not contain braces')
    const variable = /\$([A-Za-z_]\w*)/g
    const unknown = value.matchAll(variable).find(([, key = '']) => !Object.hasOwn(variables, key))
    if (unknown !== undefined) return this.reject(name, `cannot use ${unknown[0]} here`)
    return value.replaceAll(variable, (_all, key: string) => variables[key] ?? '')
  }

  reject(name: string, fault: string): undefined {
    // A wrong timeout or cookie only loses that setting.
    const closes = !/^(?:proxy-\w+-timeout|affinity|session-cookie-.*)$/.test(name)
    const message = `the annotation ${PREFIX}${name} ${fault}`
    this.#problems.push({ reason: 'InvalidAnnotation', message, closes })
  }

  /** Call it last: an annotation that nothing has read is unsupported. */
  problems(): readonly Problem[] {
    const unread = [...this.#values.keys()].filter((name) => !this.#read.has(name)).sort()
    const unsupported = unread.map((name) => {
      const closes = !HARMLESS.test(name)
      const effect = closes
        ? 'and may restrict access: remove it, or replace it with raftway.dev/plugins'
        : 'and has no effect'
      const message = `the annotation ${PREFIX}${name} is not supported, ${effect}`
      return { reason: 'UnsupportedAnnotation', message, closes }
    })
    return [...this.#problems, ...unsupported]
  }
}

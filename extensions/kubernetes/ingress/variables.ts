// Source: the nginx reference, "Alphabetical index of variables", and the variables that ingress-nginx 1.15 sets in each location.
import type { Ingress, IngressBackend } from '../objects.ts'
import { Fault } from '../translate/output.ts'

/** Returns the text or template for an nginx variable, by its name without `$`. Undefined: it is not available. */
export type Variables = (name: string) => string | undefined

/** One path of an Ingress on one host, before it is translated. */
export type Location = {
  readonly ingress: Ingress
  /** A name, `*.NAME`, or empty for any host. */
  readonly host: string
  readonly path: string
  /** Null for the default backend. */
  readonly pathType: string | null
  readonly backend: IngressBackend
}

/** `$1`, `$name` or `${name}`. One of the groups has the name. */
const VARIABLE = /\$(?:\{(\w+)\}|(\d)|([A-Za-z_]\w*))/g

const VALUE_CHARS_MAX = 16 * 1_024

const HOST_NAMES = ['host', 'http_host', 'best_http_host', 'server_name']

const OF_REQUEST: ReadonlyMap<string, string> = new Map(
  Object.entries({
    'request.host': HOST_NAMES,
    'request.scheme': ['scheme', 'pass_access_scheme'],
    'request.method': ['request_method'],
    'request.uri': ['request_uri', 'escaped_request_uri'],
    'request.path': ['uri', 'document_uri'],
    'request.id': ['req_id', 'request_id'],
    'client.address': ['remote_addr', 'the_real_ip'],
  }).flatMap(([ours, names]) => names.map((name) => [name, `{{${ours}}}`] as const)),
)

/** The variables that are the same for all requests to a location. */
export function fixedVariables({ ingress, host, path, backend }: Location): Variables {
  const { namespace = '', name: ingressName } = ingress.metadata
  const { name: service = '', port } = backend.service ?? {}
  const servicePort = port?.name || String(port?.number ?? '')
  const values = new Map([
    ...(/^[^*]/.test(host) ? HOST_NAMES.map((name) => [name, host] as const) : []),
    ...(path.includes('{') ? [] : [['location_path', path] as const]),
    ['namespace', namespace],
    ['ingress_name', ingressName],
    ['service_name', service],
    ['service_port', servicePort],
    ['proxy_upstream_name', `${namespace}-${service}-${servicePort}`],
  ])
  return (name) => values.get(name)
}

/** Adds the variables of the request to those that are `fixed`. */
export function requestVariables(fixed: Variables): Variables {
  return (name) => {
    const known = fixed(name) ?? OF_REQUEST.get(name)
    const [, kind, rest = ''] = /^(http|arg)_(\w+)$/.exec(name) ?? []
    if (known !== undefined || kind === undefined) return known
    return kind === 'arg' ? `{{query.${rest}}}` : `{{header.${variableToHeader(rest)}}}`
  }
}

/** The header that the end of a variable's name stands for: `x_user` is `x-user`. */
export function variableToHeader(name: string): string {
  return name.toLowerCase().replaceAll('_', '-')
}

/** The names of the variables in a text. */
export function variablesIn(text: string): readonly string[] {
  return Array.from(text.matchAll(VARIABLE), ([all]) => all.replaceAll(/\W/g, ''))
}

/** Replaces the variables in a text. No brace of the text can begin a variable of the result, such as a Secret. */
export function expand(text: string, variables: Variables): string | Fault {
  if (/\{(?:[{$]|$)/.test(text)) return invalid('must not contain "{{" or "{$", or end with "{"')
  const names = variablesIn(text)
  const unknown = names.find((name) => variables(name) === undefined)
  if (unknown !== undefined) return invalid(`cannot use $${unknown} here`)
  // With `set`, a short snippet could otherwise fill the memory.
  const length = names.reduce((sum, name) => sum + (variables(name)?.length ?? 0), text.length)
  if (length > VALUE_CHARS_MAX)
    return invalid(`has a value of more than ${VALUE_CHARS_MAX} characters`)
  return text.replaceAll(VARIABLE, (all) => variables(all.replaceAll(/\W/g, '')) ?? '')
}

/** Like `expand`, for a URL. At its start, `$scheme://$http_host` keeps the port that the client called. */
export function expandUrl(text: string, variables: Variables): string | Fault {
  const [origin = ''] = /^\$(?:pass_access_)?scheme:\/\/\$(?:best_)?http_host\b/.exec(text) ?? []
  const rest = expand(text.slice(origin.length), variables)
  return origin === '' || rest instanceof Fault ? rest : `{{request.origin}}${rest}`
}

/** Why the value of an annotation cannot be translated. `fault` follows its name. */
export function invalid(fault: string): Fault {
  return new Fault('InvalidAnnotation', fault)
}

import type { ApiSpec } from '#shared/definitions/api.ts'

/** A request that matches the first route of an API. `keyHeader` is undefined if the route needs no key. */
export function exampleRequest({ hosts = [], routes: [route], plugins }: ApiSpec) {
  const own = { ...plugins, ...route?.plugins }
  return {
    method: route?.methods?.[0] ?? 'GET',
    host: hosts[0]?.replace(/^\*?\./, 'www.'),
    path: route === undefined ? '/' : examplePath(route),
    keyHeader: isOn(own['key-auth']) ? findKeyHeader(own) : undefined,
  }
}

/** Returns a command that calls the first route of an API. `gateway`: host and port. */
export function curlText(spec: ApiSpec, gateway: string): string {
  const { method, host, path, keyHeader } = exampleRequest(spec)
  const url = `http://${gateway}${path}`
  const parts = [
    // Without -g, curl reads brackets and braces as ranges.
    /[[\]{}]/.test(url) ? 'curl -i -g' : 'curl -i',
    ...(method === 'GET' ? [] : [`-X ${quoted(method)}`]),
    quoted(url),
    ...(host === undefined ? [] : [`-H ${quoted(`Host: ${host}`)}`]),
    ...(keyHeader === undefined ? [] : [`-H ${quoted(`${keyHeader}: YOUR-KEY`)}`]),
  ]
  return parts.join(' ')
}

function isOn(options: unknown): boolean {
  return options !== undefined && options !== false
}

/** Where a route expects API keys. */
type KeyLocations = {
  readonly header?: string | readonly string[] | false
  readonly query?: string | false
  readonly cookie?: string | false
}

/** Returns the options of `key-auth` in a set of plugins. Null: it is not on. A build may lack the plugin, and with it the type. */
export function findKeyLocations(plugins: ApiSpec['plugins']): KeyLocations | null {
  const options: unknown = plugins?.['key-auth']
  return isOn(options) ? Object(options) : null
}

function findKeyHeader(plugins: ApiSpec['plugins']): string {
  const header = findKeyLocations(plugins)?.header
  const [first] = Array.isArray(header) ? header : [header]
  return typeof first === 'string' ? first : 'X-Api-Key'
}

/** An example path that matches the route, derived from its pattern where possible. */
function examplePath({ path, match = 'prefix' }: ApiSpec['routes'][number]): string {
  if (match === 'template') return path.replace(/\{[^}]*\}/g, '1')
  if (match !== 'regex') return path
  const literal = /^\^?(\/[\w/.-]*)/.exec(path)?.[1]
  return literal ?? '/'
}

/** Quotes a text for a shell where it needs it. */
function quoted(text: string): string {
  return /^[\w:/.@%+=,-]+$/.test(text) ? text : `'${text.replaceAll("'", `'\\''`)}'`
}

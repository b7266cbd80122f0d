/** Where requests go. */
export type Address = {
  /** Scheme, host and port, as a target of an Upstream has them. */
  readonly origin: string
  /** Without a trailing slash: empty, or `/api/v1`. */
  readonly path: string
  /** As written, for complete URLs: `/`, or `/api/v1/`. */
  readonly wholePath: string
  /** Without the question mark. */
  readonly query: string
  readonly isHttp2: boolean
}

const SCHEMES: Readonly<Record<string, string>> = {
  'http:': 'http:',
  'https:': 'https:',
  'ws:': 'http:',
  'wss:': 'https:',
  'grpc:': 'http:',
  'grpcs:': 'https:',
}

/** Reads an absolute address. Null: it is invalid, or still a placeholder such as `https://{{My URL}}`. */
export function parseAddress(text: string): Address | null {
  const scheme = /^([a-z][a-z0-9+.-]*:)\/\//i.exec(text)?.[1]?.toLowerCase() ?? ''
  const web = SCHEMES[scheme]
  if (web === undefined || /[\s{}<>$\\]/.test(text)) return null
  const url = URL.parse(web + text.slice(scheme.length))
  if (url === null || url.username !== '' || url.password !== '') return null
  return {
    origin: url.origin,
    path: withoutFinalSlash(url.pathname),
    wholePath: url.pathname,
    query: url.search.slice(1),
    isHttp2: scheme.startsWith('grpc'),
  }
}

export function withoutFinalSlash(path: string): string {
  return path.replace(/\/+$/, '')
}

/** The Upstream for an address. Most targets route by Host, so they get their own name. */
export function buildUpstream(
  { origin, isHttp2 }: Address,
  more: { readonly timeouts?: object } = {},
): object {
  return {
    targets: [{ url: origin }],
    hostHeader: 'target',
    ...(isHttp2 && { protocol: 'http2' }),
    ...more,
  }
}

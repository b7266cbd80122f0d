/** The parts of a response that are compared. */
export type CheckResponse = {
  readonly status: number
  /** By lower-case name. */
  readonly headers: Readonly<Record<string, readonly string[]>>
  readonly body: string
}

/** What differs between two responses. Null: it is absent. */
export type Change = {
  /** `status`, `body`, or the name of a header. */
  readonly what: string
  readonly before: string | null
  readonly now: string | null
}

/** Headers specific to the connection, the gateway or a single request. */
const OWN = new RegExp(
  [
    '^(?:age|connection|content-length|date|keep-alive|server|transfer-encoding|via|x-powered-by|x-served-by)$',
    '^x-(?:kong|tyk|amz|amzn|envoy|goog|api-umbrella|cache)-?',
    'request-?id|correlation|trace|latency|runtime|(?:response|service)-time|-ray$',
  ].join('|'),
)

/**
 * Compares the responses of the old and the new gateway. Error responses differ between gateways, so only their status is compared,
 * plus their body if `hasErrors`.
 */
export function changesBetween(
  before: CheckResponse,
  now: CheckResponse,
  { hasErrors }: { readonly hasErrors: boolean },
): readonly Change[] {
  if (before.status !== now.status) {
    return [{ what: 'status', before: `${before.status}`, now: `${now.status}` }]
  }
  if (before.status < 400) return changedHeaders(before, now)
  if (!hasErrors || sameShape(before.body, now.body)) return []
  return [{ what: 'body', before: oneLine(before.body), now: oneLine(now.body) }]
}

function changedHeaders(before: CheckResponse, now: CheckResponse): readonly Change[] {
  const names = new Set([...Object.keys(before.headers), ...Object.keys(now.headers)])
  return [...names].toSorted().flatMap((name): readonly Change[] => {
    if (OWN.test(name)) return []
    const [old, own] = [before, now].map(({ headers }) => comparable(name, headers[name]))
    return old === own ? [] : [{ what: name, before: old ?? null, now: own ?? null }]
  })
}

/** List order is ignored. So are cookie values, which are generated per client. */
function comparable(name: string, values: readonly string[] | undefined): string | null {
  if (values === undefined) return null
  if (name === 'set-cookie') {
    return values
      .map((cookie) =>
        cookie.replace(/=[^;]*/, '').replaceAll(/; *(?:expires|max-age)=[^;]*/gi, ''),
      )
      .toSorted()
      .join(', ')
  }
  const isList = name === 'vary' || name === 'allow' || name.startsWith('access-control-')
  if (!isList) return values.join(', ')
  const words = values.flatMap((value) => value.split(',')).map((word) => word.trim())
  // Header and method names are compared without regard to case.
  return words.toSorted().join(', ').toLowerCase()
}

/** Whether two strings are equal, ignoring per-request numbers and ids. */
function sameShape(a: string, b: string): boolean {
  const shape = (text: string): string =>
    text
      .replaceAll(/\b(?=[\w-]*\d)[\w-]{8,}\b/g, '#')
      .replaceAll(/\s+/g, ' ')
      .trim()
  return shape(a) === shape(b)
}

const BODY_CHARS_MAX = 200

function oneLine(body: string): string {
  const text = body.replaceAll(/\s+/g, ' ').trim()
  return text.length > BODY_CHARS_MAX ? `${text.slice(0, BODY_CHARS_MAX)}…` : text
}

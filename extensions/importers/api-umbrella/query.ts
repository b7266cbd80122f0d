import type { RouteSpec } from '#shared/definitions/api.ts'

type Query = Pick<NonNullable<RouteSpec['rewrite']>, 'query'>

/** Turns `append_query_string` into a part of `rewrite`. Null: it cannot be expressed. */
export function queryEdits(text: string | null | undefined): Query | null {
  const pairs = [...new URLSearchParams(text ?? '')]
  if (pairs.length === 0) return {}
  const set = Object.fromEntries(pairs)
  const isPlain = pairs.every(
    ([name, value]) => name !== '' && value !== '' && !value.includes('{{'),
  )
  return isPlain && Object.keys(set).length === pairs.length ? { query: { set } } : null
}

/** Like `queryEdits`. Parameters that cannot be set are removed, because API Umbrella replaced those of the client. */
export function safeQueryEdits(text: string | null | undefined): Query {
  const names = new Set(new URLSearchParams(text ?? '').keys())
  return queryEdits(text) ?? { query: { remove: [...names].filter((name) => name !== '') } }
}

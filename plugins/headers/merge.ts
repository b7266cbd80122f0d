import type { HeaderEdits, HeadersOptions } from './options.ts'

/** Merges a route's header edits with those of its API. The route's edits of a header replace all of the API's edits of that header. */
export function mergeHeaders(
  api: HeadersOptions | undefined,
  route: HeadersOptions,
): HeadersOptions {
  const request = merged(api?.request, route.request)
  const response = merged(api?.response, route.response)
  const success = merged(api?.success, route.success)
  return {
    ...(request && { request }),
    ...(response && { response }),
    ...(success && { success }),
  }
}

function merged(
  api: HeaderEdits | undefined,
  route: HeaderEdits | undefined,
): HeaderEdits | undefined {
  if (api === undefined || route === undefined) return route ?? api
  const named = new Set(
    [
      ...Object.keys({ ...route.set }),
      ...Object.keys({ ...route.add }),
      ...Object.keys({ ...route.default }),
      ...Object.keys({ ...route.replace }),
      ...(route.remove ?? []),
    ].map((name) => name.toLowerCase()),
  )
  const left = (values: HeaderEdits['set']): HeaderEdits['set'] =>
    Object.fromEntries(
      Object.entries(values ?? {}).filter(([name]) => !named.has(name.toLowerCase())),
    )
  return {
    set: { ...left(api.set), ...route.set },
    add: { ...left(api.add), ...route.add },
    default: { ...left(api.default), ...route.default },
    replace: { ...left(api.replace), ...route.replace },
    remove: [
      ...(api.remove ?? []).filter((name) => !named.has(name.toLowerCase())),
      ...(route.remove ?? []),
    ],
  }
}

// What the public sees of a Publication: its address, where the key goes, and its document.
import { basePath, METHODS } from 'raftway/openapi'
import { listParts } from '#shared/definitions/embedded/documents.ts'
import { findApi, effectivePlugins } from '#shared/routing/table.ts'
import { isObject, getOwnMember, asObject } from '#shared/text/json.ts'
import type { PublicationSpec } from '../publication.ts'
import type { Site } from './page.ts'

/** How developers call an API. */
export type Access = {
  /** Empty: that of the portal. Null: unknown, so the API cannot be tried. */
  readonly origin: string | null
  /** Maps the base path of a document to the public one. Neither ends with a slash. */
  readonly toPublicPath: (documented: string) => string
  /** The revision of the API that `toPublicPath` depends on, or 0. */
  readonly revision: number
  /** Null: the API needs no key, or accepts it only where a page cannot put it. */
  readonly key: { readonly in: 'header' | 'query'; readonly name: string } | null
}

const KEY_HEADER = 'X-Api-Key'

/** Takes what a Publication does not specify from its API, if this gateway serves that on its public ports. */
export function resolveAccess({ services, options }: Site, spec: PublicationSpec): Access {
  const { table } = services.current
  const found = findApi(table, spec.api)
  const served = found?.definition.spec
  const isPublic = served && served.internal !== true && served.callers === undefined
  const api = isPublic ? found : undefined
  const routes = api?.routes ?? []
  const keyAuth = routes
    .map((route) => effectivePlugins(table.defaults, route)?.['key-auth'])
    .find(Boolean)
  const { header = KEY_HEADER, query = false } = keyAuth ?? (api ? { header: false } : {})
  const [name] = [spec.keyHeader ?? header].flat()
  let key: Access['key'] = typeof name === 'string' ? { in: 'header', name } : null
  if (spec.keyHeader === undefined && query !== false) key ??= { in: 'query', name: query }

  if (spec.url !== undefined) {
    const { origin, pathname } = new URL(spec.url)
    return { origin, toPublicPath: () => pathname.replace(/\/$/, ''), revision: 0, key }
  }
  const toPublicPath = (documented: string): string => {
    const restored = routes.flatMap(({ traits, path }) => {
      const each = traits.restorePath(`${documented}/`, path)
      // A route that rewrites to another path, such as that of one operation, says nothing about the base path.
      return traits.newAddress !== null && each === `${documented}/` ? [] : each
    })
    // If routes rewrite differently, there is no common base path.
    return new Set(restored).size === 1 ? String(restored[0]).replace(/\/$/, '') : documented
  }
  const origin = api ? resolveOrigin(api.definition.spec.hosts, options.url) : null
  return { origin, toPublicPath, revision: api?.definition.revision ?? 0, key }
}

/** An API has no scheme and no public port, so it gets those of the portal. */
function resolveOrigin(
  hosts: readonly string[] | undefined,
  portalUrl: string | undefined,
): string | null {
  if (hosts === undefined) return ''
  const url = new URL(portalUrl ?? 'https://unknown')
  const names = hosts
    .map((host) => host.replace(/^\./, ''))
    .filter((host) => /^[\w.-]+$/.test(host))
  if (!names.includes(url.hostname)) url.hostname = names[0] ?? url.hostname
  return names.length === 0 ? null : url.origin
}

/** Returns the JSON of a document with the public address as its only server, and with the gateway's key as its security scheme. */
export function publicDocument(text: string, { origin, toPublicPath, key }: Access): string {
  const root = JSON.parse(text) as Record<string, unknown> // The Publication was validated.
  const path = toPublicPath(findDocumentedPath(root))
  const components = asObject(root['components'])
  const items = [...listValues(root, 'paths'), ...listValues(components, 'pathItems')]
  const operations = items.flatMap((item) => [
    ...[...METHODS, 'query'].map((method) => getOwnMember(item, method)),
    ...listValues(item, 'additionalOperations'),
  ])
  const responses = [components, ...operations].flatMap((each) => listValues(each, 'responses'))
  remove('servers', [...items, ...operations])
  remove(
    'server',
    [components, ...responses].flatMap((each) => listValues(each, 'links')),
  )
  root['servers'] = origin === null ? [] : [{ url: origin + path || '/' }]

  // A document that describes the key is right about which operations need it, and what else they need.
  const isKey = (scheme: unknown): boolean =>
    getOwnMember(scheme, 'in') === key?.in &&
    String(getOwnMember(scheme, 'name')).toLowerCase() === key?.name.toLowerCase()
  if (key !== null && !listValues(components, 'securitySchemes').some(isKey)) {
    remove('security', operations)
    root['components'] = { ...components, securitySchemes: { ApiKey: { type: 'apiKey', ...key } } }
    root['security'] = [{ ApiKey: [] }]
  }
  return JSON.stringify(root)
}

/** The path of the first server of a document, without a final slash. */
export function findDocumentedPath(root: Record<string, unknown>): string {
  const first = listParts(root, 'servers')[0]?.value
  const url = getOwnMember(first, 'url')
  return typeof url === 'string' ? basePath(withDefaults(url, first), {}) : ''
}

function withDefaults(url: string, server: unknown): string {
  return url.replaceAll(/\{([^{}]*)\}/g, (_, name: string) => {
    const given = [name, 'default'].reduce(getOwnMember, getOwnMember(server, 'variables'))
    return typeof given === 'string' ? given : ''
  })
}

function listValues(holder: unknown, name: string): readonly unknown[] {
  return listParts(holder, name).map(({ value }) => value)
}

function remove(name: string, holders: readonly unknown[]): void {
  for (const each of holders) if (isObject(each)) Reflect.deleteProperty(each, name)
}

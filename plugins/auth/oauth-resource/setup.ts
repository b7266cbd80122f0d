import { isDeepStrictEqual } from 'node:util'
import {
  encodeHeaderValue,
  errorReply,
  reply,
  withReason,
  type Exchange,
  type PluginSite,
  type Reply,
  type Setup,
} from 'raftway/plugin'
import type { CurrentTable } from 'raftway/routing'
import { detachBytes } from 'raftway/util'
import { isBelow, listedAudiences, clientOrigin } from '../tokens/resource-urls.ts'
import type plugin from './plugin.ts'

const NOT_FOUND = errorReply('NOT_FOUND')

type Plugins = PluginSite['plugins']

const METADATA_PATH = '/.well-known/oauth-protected-resource'
const NO_RESOURCE = withReason(
  NOT_FOUND,
  'the route for the path of this resource does not have the plugin oauth-resource',
)
/** The parameter in a target's own challenge, which has the target's address. */
const OWN_METADATA = /(?:, *)?\bresource_metadata *= *(?:"[^"]*"|[^\s,]*)/gi

export const setup: Setup<typeof plugin> = (options, { current, plugins }) => {
  const scope =
    options.scopes === undefined ? '' : `, scope="${encodeHeaderValue(options.scopes.join(' '))}"`
  return {
    request({ exchange }) {
      const { method, path } = exchange
      const isRequested = path === METADATA_PATH || path.startsWith(`${METADATA_PATH}/`)
      if (!isRequested || (method !== 'GET' && method !== 'HEAD')) return undefined
      const requested = path.slice(METADATA_PATH.length)
      if (requested === '')
        return metadataReply(plugins, `${clientOrigin(exchange)}${options.path ?? '/'}`)
      // The APIs of a host share this route, and each has its own login.
      const url = `${clientOrigin(exchange)}${requested}${exchange.hasQuery ? `?${exchange.query}` : ''}`
      return metadataReply(pluginsAt(requested, exchange, current) ?? plugins, url)
    },
    response({ exchange, response }) {
      if (response.status !== 401) return
      const path = advertisedPath(plugins, exchange, current).replaceAll(
        /["\\]/g,
        encodeURIComponent,
      )
      const metadata = `resource_metadata="${clientOrigin(exchange)}${METADATA_PATH}${path}"${scope}`
      const given = response.receivedHeaders
        .get('www-authenticate')
        ?.replaceAll(OWN_METADATA, '')
        .replace(/\bBearer +, */i, 'Bearer ')
        .trim()
      response.headers.set('WWW-Authenticate', withParameters(given, metadata))
    },
  }
}

/** The plugins of the route that serves a path on the request's host. Null: no route does. */
function pluginsAt(path: string, exchange: Exchange, current: CurrentTable): Plugins | null {
  const { host, localPort, query } = exchange
  const header = (name: string): string | undefined => exchange.header(name)
  const found = ['POST', 'GET']
    .flatMap((method) => current.matchRoute({ method, host, localPort, path, query, header }) ?? [])
    .map((route) => current.pluginsOf(route) ?? {})
  return found.find((each) => each['oauth-resource'] !== undefined) ?? found[0] ?? null
}

/**
 * The path of the audience that the request is below, because an authorization server may know no other resource. The SDK for Go
 * rejects that metadata unless it has its exact URL, and then asks for the metadata of that URL.
 */
function advertisedPath(plugins: Plugins, exchange: Exchange, current: CurrentTable): string {
  const url = `${clientOrigin(exchange)}${exchange.path}`
  const [longest] = listedAudiences(plugins)
    .filter((audience) => isBelow(url, audience))
    .map((audience) => new URL(audience).pathname)
    .filter((path) => exchange.path.startsWith(path))
    .toSorted((a, b) => b.length - a.length)
  const ofAudience = longest === undefined ? null : pluginsAt(longest, exchange, current)
  const isOurs = isDeepStrictEqual(ofAudience?.['oauth-resource'], plugins['oauth-resource'])
  return longest !== undefined && isOurs ? longest : exchange.path
}

/** RFC 9728 3.2. */
function metadataReply(plugins: Plugins, url: string): Reply {
  const options = plugins['oauth-resource']
  if (options === undefined) return NO_RESOURCE
  const body = {
    resource: acceptedResource(url, listedAudiences(plugins)),
    authorization_servers: options.authorizationServers,
    bearer_methods_supported: ['header'],
    ...(options.scopes !== undefined && { scopes_supported: options.scopes }),
  }
  return reply({
    headers: { 'Content-Type': 'application/json' },
    body: detachBytes(JSON.stringify(body)),
  })
}

/** Returns the URL, or the nearest audience if tokens for the URL would be refused. A client then reports that before the login. */
function acceptedResource(url: string, audiences: readonly string[]): string {
  const urls = audiences.filter((each) => /^https?:\/\//i.test(each))
  if (urls.some((audience) => isBelow(url, audience))) return url
  const host = URL.parse(url)?.hostname
  return urls.find((each) => URL.parse(each)?.hostname === host) ?? urls[0] ?? url
}

/** Adds parameters to the Bearer challenge, or a challenge if there is none. Clients read only the first of several. */
function withParameters(challenges: string | undefined, parameters: string): string {
  if (challenges === undefined) return `Bearer ${parameters}`
  const found = /(^|, )Bearer(?: |(?=,|$))/i.exec(challenges)
  if (found === null) return `Bearer ${parameters}, ${challenges}`
  const before = challenges.slice(0, found.index + (found[1]?.length ?? 0))
  const after = challenges.slice(found.index + found[0].length)
  const joint = after === '' || after.startsWith(',') ? '' : ', '
  return `${before}Bearer ${parameters}${joint}${after}`
}

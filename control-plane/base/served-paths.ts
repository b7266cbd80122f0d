import { DEFAULT_GROUP } from '#shared/base/groups.ts'
import type { ApiSpec } from '#shared/definitions/api.ts'
import { hostsOfCertificate } from '#shared/definitions/certificate-hosts.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { splitPlace } from '#shared/definitions/token-scope.ts'
import type { Issue } from '#shared/base/errors.ts'
import { compilePath, type CompiledPath } from '#shared/routing/compile/compile-route.ts'
import { parseHost, type HostPattern } from '#shared/routing/match/hosts.ts'

/** Hosts and path prefixes that a token may serve. */
export type ServedPaths = {
  readonly places: readonly ServedPath[]
  /** The first entries as written, for messages. */
  readonly text: string
}

/** `beginning`: path prefix without a trailing slash; empty for the whole host. */
type ServedPath = { readonly host: HostPattern; readonly beginning: string }

const HOSTS_NAMED_MAX = 5

/** Parses the `hosts` of a token's scope. */
export function readPlaces(hosts: readonly string[]): ServedPaths {
  const places = hosts.map((text) => {
    const { host, path } = splitPlace(text)
    // Compiled like a route's path, so that equal paths give equal text.
    const [beginning] = compilePath({ path }, ignore)?.texts ?? [path]
    return { host: parseHost(host), beginning }
  })
  const more = hosts.length - HOSTS_NAMED_MAX
  const text = hosts.slice(0, HOSTS_NAMED_MAX).join(', ')
  return { places, text: more > 0 ? `${text} and ${more} more` : text }
}

/** The parts of a definition that are outside these locations. Omits a part only if it is certainly within them. */
export function findUnservedParts(
  definition: DefinitionInput,
  served: ServedPaths,
): readonly Issue[] {
  switch (definition.kind) {
    case 'Api':
      return outsideOfApi(definition.spec, served)
    case 'Listener': {
      const message = `would open a port for all hosts, but this token may serve only ${served.text}`
      return [{ path: 'spec.port', message }]
    }
    case 'Stream': {
      const { sni } = definition.spec
      if (sni === undefined) return [required('spec.sni', served)]
      return sni.flatMap((host, at) => wholeHost(`spec.sni.${at}`, host, served))
    }
    case 'Certificate': {
      const { spec } = definition
      const at = (place: number) => (spec.hosts === undefined ? 'certificate' : `hosts.${place}`)
      const hosts = hostsOfCertificate(spec)
      const issues = hosts.flatMap((host, place) => wholeHost(`spec.${at(place)}`, host, served))
      if (spec.default !== true) return issues
      const message = `would be presented for every host, but this token may serve only ${served.text}`
      return [...issues, { path: 'spec.default', message }]
    }
    default:
      return []
  }
}

function outsideOfApi(spec: ApiSpec, served: ServedPaths): readonly Issue[] {
  const { groups = [DEFAULT_GROUP], hosts, internal, routes } = spec
  if (internal === true) return []
  // Its callers use the name of a group as the host.
  if (spec.callers !== undefined)
    return groups
      .flatMap((group, at) => wholeHost(`spec.groups.${at}`, group, served))
      .map(({ path, message }) => ({
        path,
        message: `${message}. Callers use the group as the host, so have an admin add it to --hosts`,
      }))
  if (hosts === undefined) return [required('spec.hosts', served)]
  const issues: Issue[] = []
  /** Hosts that the token may serve only in part. One host per set of prefixes. */
  const shared = new Map<
    string,
    { readonly host: string; readonly beginnings: readonly string[] }
  >()
  for (const [at, host] of hosts.entries()) {
    const beginnings = beginningsOn(host, served)
    if (beginnings.length === 0) issues.push(otherHost(`spec.hosts.${at}`, host, served))
    else if (!beginnings.includes('')) shared.set(beginnings.join(), { host, beginnings })
  }
  if (shared.size === 0) return issues
  for (const [at, route] of routes.entries()) {
    const path = compilePath(route, ignore)
    // An invalid path is refused elsewhere.
    if (path === null) continue
    const outside = [...shared.values()].find(
      ({ beginnings }) => !beginnings.some((beginning) => isBelow(path, beginning)),
    )
    if (outside === undefined) continue
    const beginnings = outside.beginnings.map((beginning) => `${beginning}/`).join(' or ')
    const message = `must begin with ${beginnings}: this token may serve no other paths of ${outside.host}`
    issues.push({ path: `spec.routes.${at}.path`, message })
  }
  return issues
}

/** Path prefixes that may be served on every host that `host` matches. */
function beginningsOn(host: string, { places }: ServedPaths): readonly string[] {
  const pattern = parseHost(host)
  return places.flatMap((place) => (covers(place.host, pattern) ? [place.beginning] : []))
}

/** Whether `outer` matches every name that `inner` matches. */
function covers(outer: HostPattern, inner: HostPattern): boolean {
  if (inner.name.endsWith(`.${outer.name}`)) return outer.type !== 'exact'
  if (inner.name !== outer.name) return false
  return outer.type === 'suffix' || outer.type === inner.type
}

/** Whether a route matches only paths below this prefix, in whole segments. */
function isBelow({ texts: [first, ...further], end }: CompiledPath, beginning: string): boolean {
  if (first.startsWith(`${beginning}/`)) return true
  return first === beginning && further.length === 0 && (end === 'end' || end === 'segment')
}

/** Issues of a definition that serves a whole host, if the token may serve only some of its paths. */
function wholeHost(path: string, host: string, served: ServedPaths): readonly Issue[] {
  const beginnings = beginningsOn(host, served)
  if (beginnings.includes('')) return []
  if (beginnings.length === 0) return [otherHost(path, host, served)]
  const message = `covers all of ${host}, but this token may serve only ${served.text}`
  return [{ path, message }]
}

function otherHost(path: string, host: string, { text }: ServedPaths): Issue {
  return { path, message: `specifies ${host}, but this token may serve only ${text}` }
}

function required(path: string, { text }: ServedPaths): Issue {
  return {
    path,
    message: `must list hosts: otherwise it applies to all hosts, and this token may serve only ${text}`,
  }
}

function ignore(): void {}

import { catalog } from '#shared/registry/catalog.ts'
import { isEditable } from '#gateway/http/http1/gateway-fields.ts'
import { Fault } from '../translate/output.ts'
import { resolvePlugins, type Plugins } from '../translate/plugins.ts'
import { clientHeaders, type ExternalLogin } from './access.ts'
import { headersOptions, requestHeader, collectValues, type HeaderEdit } from './headers.ts'
import type { IngressPath } from './paths.ts'
import { addHtpasswd, authoritiesAt, headersAt } from './references.ts'
import type { Surroundings } from './surroundings.ts'
import { expand, invalid } from './variables.ts'

/** Names the RoutePlugins of an Ingress. */
export const PLUGINS_ANNOTATION = 'raftway.dev/plugins'
/** Authorities validate a host over plain HTTP and without a login, before it has a certificate. */
const ACME_PATH = /^\/\.well-known\/acme-challenge(?:\/[^|]*)?$/

/** Returns the plugins for the route of a path, and adds the Secrets that they need. */
export function buildPlugins(path: IngressPath, around: Surroundings): Plugins | Fault {
  const { objects, output, hasTls } = around
  const { settings, reply } = path
  const { namespace = '', annotations } = path.source.object.metadata
  const name = annotations?.[PLUGINS_ANNOTATION]
  const added = name === undefined ? {} : resolvePlugins(objects, output, namespace, name.trim())
  if (added instanceof Fault) return new Fault('InvalidPlugins', added.message)
  const isChallenge = ACME_PATH.test(path.path)
  // A rewrite could lead to any path of the backend.
  const login =
    isChallenge && path.rewrite === undefined ? {} : buildAuthPlugins(path, added, around)
  if (login instanceof Fault) return login
  const headers = buildHeaders(path, login, around)
  if (headers instanceof Fault) return headers
  const { allowed, denied } = settings.access
  const own = Object.entries({
    cors: settings.cors,
    'ip-allow': allowed && { networks: allowed },
    'ip-deny': denied && { networks: denied },
    ...login,
    'rate-limit': settings.limits,
    reply,
    headers,
  }).filter(([, options]) => options)
  const [twice] = own.find(([plugin]) => Object.hasOwn(added, plugin)) ?? []
  if (twice !== undefined)
    return new Fault(
      'InvalidPlugins',
      `both the RoutePlugins ${name} and an annotation configure the plugin ${twice}: remove one`,
    )
  const needsHttps = settings.redirectsAlways || (settings.redirectsWithTls && hasTls(path))
  return {
    ...(needsHttps && !isChallenge && { 'require-https': { action: 'redirect' } }),
    ...(settings.buffer && !(reply ?? added['reply']) && { buffer: settings.buffer }),
    ...Object.fromEntries(own),
    ...added,
  }
}

/** The authentication plugins. A client must pass all of them, and those that are `added`. */
function buildAuthPlugins(
  path: IngressPath,
  added: Plugins,
  around: Surroundings,
): Plugins | Fault {
  const { basic, external } = path.settings.access
  const clients = path.ofHost?.clients
  const secret = basic && addHtpasswd(basic, path.source, around)
  if (secret instanceof Fault) return secret
  const authorities = clients && authoritiesAt(around.objects, clients.secret)
  if (authorities instanceof Fault) return authorities
  const hasOthers = catalog().authenticators.some((name) => added[name])
  // `require: none` would make the other credentials optional too.
  const hasMtls =
    clients !== undefined && !(clients.isOptional && (basic !== undefined || hasOthers))
  const edits = [...(path.ofHost?.inputEdits ?? []), ...(external?.edits ?? [])]
  const forwardAuth =
    external &&
    buildForwardAuth({ ...external, edits: withCertificate(path, hasMtls, edits) }, path, around)
  if (forwardAuth instanceof Fault) return forwardAuth
  const count = [basic, hasMtls, hasOthers].filter(Boolean).length
  const { userHeader } = path.settings
  const authentication = {
    ...(count > 1 && { require: 'all', agreeOn: false }),
    ...(hasMtls && clients.isOptional && { require: 'none' }),
    ...(userHeader !== undefined && { headers: { credential: userHeader } }),
  }
  return {
    authentication: Object.keys(authentication).length > 0 ? authentication : undefined,
    'basic-auth': basic && { htpasswd: { secret }, realm: basic.realm },
    mtls: hasMtls ? { authorities, subjects: { regex: clients.subject ?? '^' } } : undefined,
    'forward-auth': forwardAuth,
  }
}

function buildForwardAuth(
  { options, edits, headerMap }: ExternalLogin,
  path: IngressPath,
  { objects }: Surroundings,
): object | Fault {
  const listed = headersAt(objects, headerMap)
  if (listed instanceof Fault) return listed
  const all = [...edits]
  for (const [name, text] of listed) {
    const value = expand(text, path.settings.variables)
    if (value instanceof Fault)
      return invalid(`${name} of the ConfigMap ${headerMap} ${value.message}`)
    all.push(requestHeader(name, value))
  }
  const setHeaders = collectValues(
    all.filter(({ name }) => isEditable(name) || /^host$/i.test(name)),
  )
  return { ...options, setHeaders }
}

/** Without `mtls`, claims would come from another credential, so headers with them are removed. */
function withCertificate(
  { ofHost }: IngressPath,
  hasMtls: boolean,
  edits: readonly HeaderEdit[],
): readonly HeaderEdit[] {
  const all = [...(ofHost?.clients === undefined ? [] : clientHeaders(ofHost.clients)), ...edits]
  return hasMtls
    ? all
    : all.map((edit) => (edit.value.includes('{{claims.') ? { ...edit, value: '' } : edit))
}

function buildHeaders(
  path: IngressPath,
  login: Plugins,
  { objects }: Surroundings,
): object | undefined | Fault {
  const { settings, ofHost } = path
  const listed = headersAt(objects, settings.headerMap)
  if (listed instanceof Fault) return listed
  const [braced] = listed.find(([, value]) => value.includes('{{')) ?? []
  if (braced !== undefined)
    return invalid(`${braced} of the ConfigMap ${settings.headerMap} must not contain "{{"`)
  // `forward-auth` replaces these with the values of the service. Without it, they are the client's own claims.
  const { external } = settings.access
  const copied = external?.options.copyHeaders?.map((name) => name.toLowerCase()) ?? []
  const isVerified = login['forward-auth'] !== undefined
  const edits = [...(ofHost?.edits ?? []), ...settings.edits].flatMap((edit) => {
    if (isVerified)
      return edit.of === 'request' && edit.value === '' && copied.includes(edit.name.toLowerCase())
        ? []
        : edit
    return copied.some((name) => edit.value.includes(`{{header.${name}}}`))
      ? { ...edit, value: '' }
      : edit
  })
  const options = headersOptions([
    ...(isVerified ? [] : copied.map((name) => requestHeader(name, ''))),
    ...withCertificate(path, login['mtls'] !== undefined, edits),
    ...listed.map(([name, value]) => ({ of: 'response', action: 'set', name, value }) as const),
  ])
  if (ofHost?.clients === undefined) return options
  return { ...options, request: { ...options?.request, default: { 'ssl-client-verify': 'NONE' } } }
}

import { Names } from '../parts/names.ts'
import type { ImportedDefinition } from '../source.ts'
import { Fields, textAt } from './read/fields.ts'
import { isHarmless } from './plugins.ts'
import type { KongConfig, KongRoute } from './read/entities.ts'
import type { Remarks } from '../parts/remarks.ts'
import { pluginsForStream } from './scopes.ts'
import { urlOf } from './upstreams.ts'

const STREAM = /^(tcp|tls|tls_passthrough|udp)$/

/** Whether a route is for HTTP. */
export function isForRequests({ value }: KongRoute): boolean {
  const { protocols } = value
  const all = Array.isArray(protocols) ? protocols.map(String) : []
  return all.length === 0 || !all.every((protocol) => STREAM.test(protocol))
}

/** Returns a Stream for each port of the routes for TCP. Where something may have refused connections, the port stays closed. */
export function streamDefinitions(
  config: KongConfig,
  remarks: Remarks,
): readonly ImportedDefinition[] {
  const names = new Names()
  return config.routes.flatMap((route): ImportedDefinition[] => {
    if (isForRequests(route)) return []
    const fields = new Fields(route)
    const lose = (text: string): never[] => {
      remarks.lost(route.place, `${text}; its port stays closed`)
      return []
    }
    const protocols = fields.texts('protocols')
    if (protocols.includes('udp')) return lose('UDP streams are not supported')
    if (protocols.includes('tls')) return lose('gateways do not terminate TLS for streams')
    const { sources } = route.value
    if (Array.isArray(sources) && sources.length > 0)
      return lose('a stream cannot be restricted to certain clients')
    const refusing = pluginsForStream(route, config).find((plugin) => !isHarmless(plugin))
    if (refusing !== undefined) return lose(`streams have no plugins, such as ${refusing.name}`)
    const ports = destinationsOf(route).flatMap(({ port }) =>
      port === undefined || port === null ? [] : Number(port),
    )
    if (ports.length === 0) return lose('`destinations` specifies no port')
    const service = new Fields(route.service ?? { place: route.place, value: {} })
    if (service.flag('enabled') === false) return []
    const upstream = tcpTargets(service, config)
    if (upstream === null) return lose('its service has no host and port')
    const sni = fields.texts('snis').map((host) => host.toLowerCase())
    remarks.note(`${route.place}: gateways open the port only if --stream-ports includes it`)
    const name = textAt(route.value, 'name') || (service.text('name') ?? '')
    return [...new Set(ports)].map((port) => ({
      kind: 'Stream',
      name: names.take(name, 'stream'),
      spec: { port, ...(sni.length > 0 && { sni }), upstream },
    }))
  })
}

function tcpTargets(service: Fields, config: KongConfig): string | object | null {
  const url = URL.parse(service.text('url') ?? '')
  const host = url?.hostname ?? service.text('host') ?? ''
  const port = Number(url?.port) || (service.number('port') ?? 80)
  const named = config.upstreams.find(({ value }) => value['name'] === host)
  const own = config.targets.filter(({ owner }) => owner.place === named?.place)
  const addresses =
    named === undefined ? [`${host}:${port}`] : own.map(({ value }) => String(value['target']))
  const urls = addresses.flatMap((address) => {
    const [, name = '', number = '8000'] = /^(.*?)(?::(\d+))?$/.exec(address) ?? []
    return urlOf('http', name, Number(number)) === null ? [] : `tcp://${name}:${number}`
  })
  const [first] = urls
  if (first === undefined) return null
  return urls.length === 1 ? first : { targets: urls.map((each) => ({ url: each })) }
}

function destinationsOf({ value }: KongRoute): readonly { readonly port?: unknown }[] {
  return Array.isArray(value['destinations'])
    ? (value['destinations'] as readonly { readonly port?: unknown }[])
    : []
}

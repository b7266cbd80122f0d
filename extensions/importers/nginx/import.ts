import { liftDefaults } from '../parts/lift-defaults.ts'
import { Names } from '../parts/names.ts'
import { ImportFault, type ImportInput, type ImportOutput } from '../source.ts'
import { buildApis } from './apis.ts'
import { CERTIFIED_CLIENTS, readCertificates } from './certificates.ts'
import { readConfig } from './read/config.ts'
import { buildDefinitions } from './definitions.ts'
import { convertErrors } from './errors.ts'
import { readServer, type ServerBlock } from './read/listeners.ts'
import type { Directive } from './read/parse.ts'
import { readZone } from './protection.ts'
import { Remarks } from '../parts/remarks.ts'
import type { SharedSettings } from './routes.ts'
import { within } from './read/scope.ts'
import { buildSites } from './sites.ts'
import { readMap } from './values.ts'

/** Turns a configuration of nginx into definitions. */
export function importNginx(input: ImportInput): ImportOutput {
  const remarks = new Remarks()
  const top = readConfig(input, remarks)
  const http = top.find(({ name }) => name === 'http')
  const directives = http?.block ?? top
  reportOtherProtocols(top, remarks)
  reportOptions(directives, remarks)
  const outer = within(
    null,
    directives.filter(({ name }) => name !== 'server'),
  )
  const all = directives
    .filter(({ name }) => name === 'server')
    .map((directive) => readServer(directive, outer))
  const servers = all.filter((server) => {
    if (!isStatusServer(server, all)) return true
    remarks.note(
      `${server.directive.place}: the server for stub_status is left out. Gateways serve /metrics on their status port`,
    )
    return false
  })
  if (servers.length === 0) throw new ImportFault(input.files[0]?.name ?? '', 'has no `server`')
  const read = (name: string): string | undefined => input.read(name)
  const certificates = readCertificates(servers, read, remarks)
  const shared = {
    ...readSharedSettings(directives, read, remarks),
    unverified: certificates.unverified,
  }
  const file = (input.files[0]?.name ?? 'nginx').replace(/^.*\//, '').replace(/\.\w+$/, '')
  const drafts = buildApis(buildSites(servers, shared), file, new Names())
  const errors = input.options.keepErrors ? convertErrors(outer, servers) : null
  const hasMtls = drafts.some(({ routes }) => routes.some(({ plugins }) => plugins?.mtls))
  const definitions = [
    ...certificates.definitions,
    ...(hasMtls ? [CERTIFIED_CLIENTS] : []),
    ...buildDefinitions(drafts, errors),
  ]
  return {
    definitions: input.options.defaults ? liftDefaults(definitions) : definitions,
    losses: remarks.losses,
    notes: remarks.notes,
  }
}

/** Whether a server has ports of its own, and serves nothing but `stub_status` and errors. */
function isStatusServer(server: ServerBlock, all: readonly ServerBlock[]): boolean {
  const { block } = server.directive
  const isStatus = (each: Directive): boolean =>
    each.block?.some(({ name }) => name === 'stub_status') === true
  const servesNothing = ({ name, args, block: inner }: Directive): boolean =>
    name === 'location'
      ? (inner ?? []).every(servesNothing)
      : /^(?:listen|server_\w+|allow|deny|\w+_log)$/.test(name) ||
        (name === 'return' && Number(args[0]) >= 400)
  const taken = all.flatMap((other) =>
    other === server ? [] : other.ports.map(({ port }) => port),
  )
  if (taken.length === 0 || server.ports.some(({ port }) => taken.includes(port))) return false
  return (
    block?.some(isStatus) === true && block.every((each) => isStatus(each) || servesNothing(each))
  )
}

function readSharedSettings(
  directives: readonly Directive[],
  read: SharedSettings['read'],
  remarks: Remarks,
): Omit<SharedSettings, 'unverified'> {
  const named = (wanted: string): readonly Directive[] =>
    directives.filter(({ name }) => name === wanted)
  const maps = new Map(named('map').map(readMap))
  const zones = [...named('limit_req_zone'), ...named('limit_conn_zone')]
  return {
    remarks,
    read,
    blocks: new Map(named('upstream').map((block) => [block.args[0] ?? '', block])),
    maps,
    declared: new Set(variablesIn(directives)),
    zones: new Map(zones.map((zone) => readZone(zone, maps))),
  }
}

function* variablesIn(directives: readonly Directive[]): Generator<string> {
  for (const { args, block, name } of directives) {
    if (name === 'set' || name === 'auth_request_set') yield (args[0] ?? '').replace(/^\$/, '')
    yield* variablesIn(block ?? [])
  }
}

/** Reports global settings that no definition can express. */
function reportOptions(directives: readonly Directive[], remarks: Remarks): void {
  for (const { args, block, name, place } of directives) {
    if (name === 'set_real_ip_from') {
      remarks.note(
        `${place}: start gateways with --trusted-proxies ${args[0]}, or its clients count as one`,
      )
    }
    if (name === 'error_page')
      remarks.note('errors of the gateway do not use `error_page`; see `errors` of an API')
    if (name === 'geo') remarks.lost(place, 'geo has no counterpart. Use ip-allow or ip-deny')
    if (name === 'server' || name === 'location') reportOptions(block ?? [], remarks)
  }
}

/** `stream` and `mail` are for other protocols. */
function reportOtherProtocols(top: readonly Directive[], remarks: Remarks): void {
  for (const { block, name, place } of top) {
    if (!/^(?:stream|mail)$/.test(name) || (block ?? []).length === 0) continue
    remarks.lost(
      place,
      name === 'stream' ? 'TCP and UDP: write a Stream' : 'Raftway has no mail proxy',
    )
  }
}

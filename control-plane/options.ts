import { totalmem } from 'node:os'
import { registered } from '#shared/registry/registry.ts'
import { DENY_TARGETS_OPTION } from '#shared/addresses/denied-targets.ts'
import { isLoopbackHost } from '#shared/addresses/loopback-host.ts'
import { isHostPattern } from '#shared/addresses/own-hosts.ts'
import { NAME_PATTERN } from '#shared/schemas/common.ts'
import type { SealKeys } from '#shared/definitions/secrets/seal.ts'
import type { Issue } from '#shared/base/errors.ts'
import { OWN_HOSTS_MAX } from '#shared/base/bounds.ts'
import type { Logger } from '#shared/base/logger.ts'
import {
  brokenRules,
  hostPortText,
  mustBe,
  nameOfHost,
  parseHostPort,
  readOptions,
  type OptionRule,
  type OptionsOf,
  type OptionTable,
  type SettingsOf,
} from '#shared/process/options.ts'
import { loadable } from '#shared/base/lazy.ts'
import type { ApiBounds } from './api/bounds.ts'
import type { Retention } from './storage/history/retention.ts'
import { MEMBERS_MAX, GATEWAY_FORGOTTEN_MS } from './base/peer-bounds.ts'

/** The default of `--data-dir`. */
export const DATA_DIR_DEFAULT = './raftway-data'
export const ELECTION_MS_DEFAULT = 300
export const TICK_MS_DEFAULT = 20
export const HEARTBEAT_MS_DEFAULT = 60

/** A join list entry that is resolved through SRV records: `srv+NAME`, or a service name that starts with `_`. */
const SERVICE = /^(srv\+[^:\s/]+|_[^:\s/]+)$/

/** Addresses for all interfaces. A node can listen on them, but others cannot connect to them. */
const WILDCARDS = ['0.0.0.0', '::', '[::]']

const parseAddressText = mustBe('HOST:PORT, such as 127.0.0.1:7401', (text) => {
  const address = parseHostPort(text)
  return address === null ? null : hostPortText(address)
})

const OWN_OPTIONS = {
  name: {
    type: 'text',
    default: nameOfHost,
    parse: mustBe(
      '1 to 63 characters of a-z, 0-9, "." and "-", starting and ending with a letter or digit',
      (name) => NAME_PATTERN.test(name),
    ),
    description: 'name of the node; default the host name',
  },
  dataDir: { type: 'text', default: DATA_DIR_DEFAULT, description: 'directory for its state' },
  api: { type: 'address', default: '127.0.0.1:7400', description: 'HOST:PORT of the HTTP API' },
  peer: { type: 'address', default: '127.0.0.1:7401', description: 'HOST:PORT for other nodes' },
  join: {
    type: 'list',
    max: 64,
    parse: mustBe(
      'HOST:PORT, srv+NAME or _service._tcp.NAME',
      (entry) => SERVICE.test(entry) || parseHostPort(entry) !== null,
    ),
    description:
      'peer addresses of a cluster or of fresh nodes, separated by commas: HOST:PORT (every address of the name) or srv+NAME',
  },
  expect: {
    type: 'integer',
    min: 1,
    max: 15,
    description:
      'form a cluster once this many fresh nodes see each other; more than half of the join list',
  },
  learner: {
    type: 'boolean',
    description: 'stay a learner after joining: a replica for gateways that does not vote',
  },
  rejoin: {
    type: 'boolean',
    description:
      'if the node was removed before this start: set its data aside, and join again as a new member; requires --join',
  },
  advertiseApi: {
    type: 'text',
    parse: mustBe(
      'an http:// or https:// URL',
      (url) => /^https?:\/\//.test(url) && URL.canParse(url),
    ),
    description: 'URL at which others reach the API',
  },
  advertisePeer: {
    type: 'text',
    parse: parseAddressText,
    description: 'HOST:PORT at which other nodes reach the peer port',
  },
  auth: {
    type: 'choice',
    choices: ['on', 'off'],
    description:
      'whether requests need a token; default on, but off if only this machine can connect',
  },
  insecure: { type: 'boolean', description: 'allow options that are not safe in a network' },
  apiHosts: {
    type: 'list',
    max: OWN_HOSTS_MAX,
    parse: mustBe('a host without a port, such as *.internal', isHostPattern),
    description:
      'host names accepted from callers without a token, such as api.internal,*.test; default its addresses, localhost, the host name and the host of --advertise-api',
  },
  denyTargets: DENY_TARGETS_OPTION,
  openMetrics: { type: 'boolean', description: '/metrics needs no token' },
  tls: {
    type: 'choice',
    choices: ['on', 'off'],
    description:
      'mutual TLS between nodes, and https for the API; default on, but off if only this machine can connect. With --auth on, nodes always use TLS between each other',
  },
  joinToken: {
    type: 'text',
    description: 'token to join the cluster, or @FILE: a founding token, or a token of role node',
  },
  apiCert: {
    type: 'text',
    description:
      'PEM file with a certificate for the API; default: one of the cluster authority, and a self-signed one for browsers',
  },
  apiKey: {
    type: 'text',
    description:
      'PEM file with the key of that certificate; both are read again when they change, and on SIGHUP',
  },
  certLifetimeMs: {
    flag: 'cert-lifetime',
    type: 'duration',
    default: '30d',
    min: '1s',
    max: '3650d',
    description:
      'lifetime of certificates that this node issues; they are renewed after two thirds of it',
  },
  dnsServer: {
    type: 'text',
    parse: parseAddressText,
    description: 'HOST:PORT of the DNS server for --join and peer names',
  },
  // Below the minimum, a reboot would remove a member.
  removeDeadAfterMs: {
    flag: 'remove-dead-after',
    type: 'duration',
    min: '1m',
    max: '30d',
    description: 'remove members that were unreachable for this long, such as 24h; default never',
  },
  removeDeadMin: {
    type: 'integer',
    default: 3,
    min: 1,
    max: MEMBERS_MAX,
    description: '--remove-dead-after leaves at least this many voters',
  },
  forgetGatewaysAfterMs: {
    flag: 'forget-gateways-after',
    type: 'duration',
    default: `${GATEWAY_FORGOTTEN_MS / 3_600_000}h`,
    min: '1s',
    max: '30d',
    description: 'how long --wait counts a gateway that disappeared without stopping',
  },
  leaderlessGraceMs: {
    flag: 'leaderless-grace',
    type: 'duration',
    default: '24h',
    min: '0s',
    max: '30d',
    description:
      'how long a node without a leader serves enrolled gateways, reusable tokens and --stale reads; 0s switches that off',
  },
  tickMs: {
    type: 'duration',
    default: TICK_MS_DEFAULT,
    min: 1,
    max: 1_000,
    description: 'time between two ticks of the consensus clock',
  },
  heartbeatMs: {
    type: 'duration',
    default: HEARTBEAT_MS_DEFAULT,
    min: 1,
    max: 10_000,
    description: 'time between two heartbeats of the leader',
  },
  electionMs: {
    type: 'duration',
    default: ELECTION_MS_DEFAULT,
    min: 10,
    max: 60_000,
    description: 'shortest time without a leader before an election; the longest is twice that',
  },
  healCorrupt: {
    type: 'switch',
    default: 'on',
    description: 'if data is damaged: set it aside, and get a new copy from the cluster',
  },
  // Below half of it, nothing is written.
  diskReserveBytes: {
    flag: 'disk-reserve',
    type: 'size',
    default: '64MiB',
    min: '1MiB',
    description: 'free disk space to reserve; with less, the node refuses new writes',
  },
  groupBytesMax: {
    flag: 'group-size-max',
    type: 'size',
    default: '32MiB',
    min: '1KiB',
    description: 'largest config of one gateway group, without Consumers',
  },
  configBytesMax: {
    flag: 'config-size-max',
    type: 'size',
    min: '1KiB',
    description:
      'largest config of the cluster; default an eighth of the memory of this machine or container',
  },
  scrubBytesPerSecond: {
    flag: 'scrub-rate',
    type: 'size',
    default: '2MiB',
    description:
      'bytes per second that the node reads from its disk to check for damage; 0 disables the check',
  },
  scrubRestMs: {
    flag: null,
    type: 'duration',
    default: '10m',
    min: '1ms',
    description: 'pause between two passes',
  },
} as const satisfies OptionTable

/** The table of `nodeOptions` of each extension, by its name. The extension adds it with `declare module`. */
export interface NodeOptionTables {}

/** The options of a node. Those of an extension are nested under its name. */
export const nodeOptions = loadable('nodeOptions.load()', async () => {
  const ofExtensions = Object.fromEntries(
    await Promise.all(
      registered().extensions.map(async (each) => [each.name, (await each.nodeOptions?.()) ?? {}]),
    ),
  ) as { readonly [Name in keyof NodeOptionTables]: NodeOptionTables[Name] } // Each extension has declared its own.
  return { ...OWN_OPTIONS, ...ofExtensions }
})

type NodeOptionTable = ReturnType<typeof nodeOptions>

/** Options of one node, from the command line or a test. Times are in milliseconds. Port 0 lets the system choose. */
export type ServerOptions = OptionsOf<NodeOptionTable> & {
  readonly logger: Logger
  /** Keys that encrypt secrets in definitions. Without them, definitions with secrets are refused. */
  readonly sealKeys?: SealKeys
  /** Called once with the first admin's token, on the leader that creates it. Without it, the token is never shown. */
  readonly announceToken?: (token: string) => void
  /** Called when that token becomes void, because the node gives up its empty cluster of one to join another. */
  readonly withdrawToken?: () => void
  /** The secret of the first admin's token. Default: a random one. */
  readonly adminSecret?: string
  /** Overrides limits of the API. The command line has no such option. */
  readonly bounds?: Partial<ApiBounds>
  /** Overrides how much log and history the node keeps. The command line has no such option. */
  readonly retention?: Partial<Retention>
}

/** The validated options, with defaults. */
export type CheckedServerOptions = SettingsOf<NodeOptionTable>

/** Validates the options. Returns the issues if there are any. */
export function checkServerOptions(
  given: ServerOptions,
):
  | { readonly ok: true; readonly options: CheckedServerOptions }
  | { readonly ok: false; readonly issues: readonly Issue[] } {
  const issues: Issue[] = []
  const read = readOptions(nodeOptions(), given, issues)
  if (issues.length === 0)
    issues.push(...brokenRules([...clusterRules(read), ...accessRules(read)]))
  return issues.length > 0 ? { ok: false, issues } : { ok: true, options: read }
}

function clusterRules(options: SettingsOf<typeof OWN_OPTIONS>): readonly OptionRule[] {
  const { tickMs, heartbeatMs, electionMs, expect, join, rejoin, learner } = options
  const { api, peer, advertiseApi, advertisePeer } = options
  const listed = new Set(join).size
  return [
    ['heartbeatMs', heartbeatMs >= tickMs, 'must be at least --tick'],
    [
      'electionMs',
      electionMs >= 3 * heartbeatMs,
      'must be at least three heartbeats, or one late packet starts an election',
    ],
    ['join', (expect ?? 0) <= 1 || listed > 0, 'must list the peers when --expect is above 1'],
    ['learner', !learner || listed > 0, 'requires --join, with the peer addresses of the voters'],
    ['rejoin', !rejoin || listed > 0, 'requires --join, with the peer addresses of the cluster'],
    [
      'expect',
      expect === null || 2 * expect > listed,
      `must be more than half of the ${listed} addresses of --join: two clusters could form by accident; expect ${Math.floor(listed / 2) + 1} or more`,
    ],
    [
      'advertiseApi',
      advertiseApi !== null || !WILDCARDS.includes(api.host),
      'is required because --api listens on every address. Specify the URL that others use',
    ],
    [
      'advertisePeer',
      advertisePeer !== null || !WILDCARDS.includes(peer.host),
      'is required because --peer listens on every address. Specify the HOST:PORT that other nodes use',
    ],
  ]
}

function accessRules(options: SettingsOf<typeof OWN_OPTIONS>): readonly OptionRule[] {
  const { auth, tls, apiCert, apiKey, joinToken, advertiseApi } = options
  const hasTls = usesTls(options)
  const isOpenAllowed = mayBeOpen(options)
  return [
    [
      'auth',
      auth !== 'off' || isOpenAllowed,
      'off makes anyone who can reach the node an admin: add --insecure if that is intended',
    ],
    ['apiKey', (apiCert === null) === (apiKey === null), 'and --api-cert must be used together'],
    ['tls', tls !== 'off' || apiCert === null, 'off and --api-cert are mutually exclusive'],
    [
      'tls',
      hasTls || !needsTokens(options) || !isOpenAllowed,
      'is off, but a node that requires tokens needs TLS to recognize other nodes: remove --tls off, or use --auth off',
    ],
    [
      'joinToken',
      joinToken === null || hasTls,
      'is for a cluster with TLS: remove it, or remove --tls off',
    ],
    [
      'tls',
      hasTls || isOpenAllowed,
      'is off, and the node can be reached from other machines. Use one of: --tls on (certificates of a cluster ' +
        'authority, with --join-token where nodes join each other), addresses of this machine only (127.0.0.1), or ' +
        '--insecure --auth off, if everyone in this network may read and change everything',
    ],
    [
      'advertiseApi',
      advertiseApi === null || isSecure(advertiseApi) || servesPlainHttp(options),
      'must begin with https://: this node uses TLS',
    ],
  ]
}

/** Whether calls need a token. They do not if only this machine can reach the node and no TLS option is given. */
export function needsTokens(options: TlsOptions): boolean {
  return options.auth === null
    ? usesTls(options) || !isLoopbackOnly(options)
    : options.auth === 'on'
}

/** Who may use the API, according to the options. */
export function resolveApiAccess(options: CheckedServerOptions): {
  readonly isOpen: boolean
  readonly isLoopback: boolean
  readonly hosts: readonly string[]
  readonly hasOpenMetrics: boolean
} {
  return {
    isOpen: !needsTokens(options),
    isLoopback: isLoopbackOnly(options),
    hosts: listApiHosts(options),
    hasOpenMetrics: options.openMetrics,
  }
}

/** The size limits of the config, in bytes. */
export function resolveSizeLimits({ groupBytesMax, configBytesMax }: CheckedServerOptions) {
  // Without a limit of the cgroup, `constrainedMemory` is 0 or huge.
  const memoryBytes = Math.min(totalmem(), process.constrainedMemory() || Infinity)
  return { groupBytesMax, configBytesMax: configBytesMax ?? Math.floor(memoryBytes / 8) }
}

/** Host names of the API. */
function listApiHosts({ api, apiHosts, advertiseApi }: CheckedServerOptions): string[] {
  const advertised = advertiseApi === null ? [] : [new URL(advertiseApi).hostname]
  return [api.host, ...advertised, ...apiHosts]
}

type TlsOptions = Endpoints & {
  readonly tls: 'on' | 'off' | null
  readonly auth: 'on' | 'off' | null
  readonly insecure: boolean
  readonly apiCert: string | null
  readonly joinToken: string | null
}

/** Whether nodes use TLS between each other. They always do if calls need tokens. */
export function usesTls(options: TlsOptions): boolean {
  const { tls, auth, apiCert, joinToken } = options
  if (tls !== null) return tls === 'on'
  if (apiCert !== null || joinToken !== null) return true
  return auth === null ? !isLoopbackOnly(options) : auth === 'on' || !mayBeOpen(options)
}

/** Whether clients may call the API without TLS. `--auth on` alone still allows that on loopback, where traffic cannot be intercepted. */
export function servesPlainHttp(options: TlsOptions): boolean {
  const { tls, auth, apiCert } = options
  if (!usesTls(options)) return true
  return auth === 'on' && tls === null && apiCert === null && isLoopbackOnly(options)
}

function mayBeOpen(options: TlsOptions): boolean {
  return options.insecure || isLoopbackOnly(options)
}

function isSecure(url: string): boolean {
  return url.startsWith('https:')
}

type Endpoints = {
  readonly api: { readonly host: string }
  readonly peer: { readonly host: string }
}

/** Whether only this machine can reach both ports of a node. */
function isLoopbackOnly({ api, peer }: Endpoints): boolean {
  return isLoopbackHost(api.host) && isLoopbackHost(peer.host)
}

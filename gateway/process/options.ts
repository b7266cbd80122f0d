import { ZONE_FORM, ZONE_NAME } from '#shared/base/zone.ts'
import { registered } from '#shared/registry/registry.ts'
import { existsSync, readFileSync } from 'node:fs'
import { availableParallelism } from 'node:os'
import { deniedNetworks, type DenyList } from '#shared/addresses/denied-targets.ts'
import type { SealKeys } from '#shared/definitions/secrets/seal.ts'
import { RaftwayError, type Issue, describeError } from '#shared/base/errors.ts'
import {
  HOST_CHARS_MAX,
  LABELS_MAX,
  LABEL_CHARS_MAX,
  TIMEOUT_MS_MAX,
  WORKERS_MAX,
} from '#shared/base/bounds.ts'
import { declaredIn, isText, type SectionEntry } from '#shared/registry/sections.ts'
import {
  brokenRules,
  Invalid,
  mustBe,
  nameOfHost,
  parseHttpUrl,
  parseListenAddress,
  readOptions,
  flattenRows,
  type HostPort,
  type OptionRule,
  type OptionsOf,
  type OptionTable,
  type SettingsOf,
} from '#shared/process/options.ts'
import { parseScheme } from '../config/sources/config-source.ts'
import { CLIENT_OPTIONS } from '../downstream/client-bounds.ts'
import { NETWORK_OPTIONS } from '../downstream/network-options.ts'
import { faultOfFormat } from '../request/records/log-format.ts'
import {
  QUERY_FORMS,
  type BlockSettings,
  type RecordDestination,
  type RecordSettings,
} from '../request/records/settings.ts'
import { DEFAULT_GROUP, GROUP_NAME } from '#shared/base/groups.ts'
import { loadable } from '#shared/base/lazy.ts'

/** The default of `--data-dir`. */
export const DATA_DIR_DEFAULT = './raftway-gateway-data'

const RECORD_FORMAT_CHARS_MAX = 4_096
const MIB = 1_048_576
const NAME = /^[A-Za-z0-9]([A-Za-z0-9._-]*[A-Za-z0-9])?$/

const parseAddress = mustBe('HOST:PORT or :PORT, such as 127.0.0.1:8080', parseListenAddress)
const parseHttpAddress = mustBe('HOST:PORT, :PORT or off, such as :8080', parseListenAddress)

const OWN_OPTIONS = {
  name: {
    type: 'text',
    default: nameOfHost,
    parse: mustBe(
      `1 to ${HOST_CHARS_MAX} letters, digits, ".", "_" and "-"`,
      (name) => name.length <= HOST_CHARS_MAX && NAME.test(name),
    ),
    description: 'name of the gateway; default the host name',
  },
  group: {
    type: 'text',
    default: DEFAULT_GROUP,
    parse: mustBe('1 to 63 characters of a-z, 0-9, "." and "-"', (name) => GROUP_NAME.test(name)),
    description: 'gateway group; the gateway serves only the definitions of this group',
  },
  zone: {
    type: 'text',
    parse: mustBe(ZONE_FORM, (name) => ZONE_NAME.test(name)),
    description: 'availability zone of the gateway; it prefers targets in the same zone',
  },
  controlUrls: {
    flag: 'control',
    type: 'list',
    max: 64,
    parse: mustBe('http:// or https://, a host and an optional port', parseOrigin),
    description: 'API URLs of control-plane nodes; default http://127.0.0.1:7400',
  },
  localControlUrls: {
    flag: 'local-control',
    type: 'list',
    max: 64,
    parse: mustBe('http:// or https://, a host and an optional port', parseOrigin),
    description:
      'API URLs of the nodes in this region; the gateway prefers them to those in --control',
  },
  learnMembers: {
    type: 'choice',
    choices: ['on', 'off'],
    default: 'on',
    description:
      'also use the addresses that the nodes advertise; turn it off if they are behind a load balancer',
  },
  http: {
    type: 'text',
    default: '0.0.0.0:8080',
    parse: (text: string) => (text === 'off' ? null : parseHttpAddress(text)),
    description: 'HOST:PORT for traffic, :PORT for all interfaces, or off',
  },
  https: {
    type: 'text',
    parse: parseAddress,
    description: 'HOST:PORT for TLS traffic, with the Certificates of the cluster; default none',
  },
  httpsCertificate: {
    type: 'text',
    needs: 'https',
    parse: readPair,
    description:
      'PEM file with a certificate and its key, for hosts that no Certificate serves; read once, at the start',
  },
  status: {
    type: 'text',
    default: '127.0.0.1:8081',
    parse: parseAddress,
    description: 'HOST:PORT of the status port',
  },
  dataDir: {
    type: 'text',
    default: DATA_DIR_DEFAULT,
    description: 'directory for the last good config',
  },
  workers: {
    type: 'integer',
    min: 1,
    max: WORKERS_MAX,
    description: 'worker threads; default one for each core',
  },
  labels: {
    flag: 'label',
    type: 'pairs',
    description: 'KEY=VALUE, shown in `raftway get gateways`; may be repeated',
  },
  definitionSource: {
    flag: 'definitions',
    type: 'text',
    parse: parseDefinitionsLocation,
    description:
      'serve definitions from this file, folder or URL of a store, without a control plane',
  },
  variableFiles: {
    flag: 'variables',
    type: 'list',
    description:
      'a file with lines of NAME=value that replace ${NAME} in the files of --definitions; may be repeated, and the last one wins',
  },
  variableNames: {
    flag: 'env',
    type: 'list',
    description:
      'environment variables that replace ${NAME} in the files of --definitions, and override --variables: NAME,NAME',
  },
  app: {
    type: 'text',
    parse: mustBe(
      'a port, or a URL without a path, such as 3000 or http://10.0.0.7:3000',
      parseApp,
    ),
    description: 'port on loopback, or URL, of the application that `upstream: app` refers to',
  },
  readyCheck: {
    type: 'text',
    parse: mustBe(
      'an http:// URL or tcp://HOST:PORT, such as http://127.0.0.1:3000/healthz',
      isCheckUrl,
    ),
    description:
      'the gateway is ready only while this http:// URL or tcp://HOST:PORT responds; default the port of --app',
  },
  forgetAfterMs: {
    flag: 'forget-after',
    type: 'duration',
    min: '1s',
    max: '30d',
    description:
      'how long --wait counts this gateway if it disappears without stopping, at most --forget-gateways-after of the nodes; default 3m in Kubernetes, otherwise that maximum',
  },
  storedConfigAgeMaxMs: {
    flag: 'stored-config-max-age',
    type: 'duration',
    min: '1s',
    max: '21d',
    description:
      'after a restart without a node, respond with 503 once the last contact with a node is this old; default never',
  },
  stopDelayMs: {
    flag: 'stop-delay',
    type: 'duration',
    default: '0s',
    max: `${TIMEOUT_MS_MAX / 1_000}s`,
    description:
      'on shutdown: how long it still accepts requests, while /readyz responds with 503, such as 10s',
  },
  drainMs: {
    type: 'duration',
    default: 30_000,
    max: TIMEOUT_MS_MAX,
    description: 'on shutdown: how long it waits for requests in flight',
  },
  routeDrainMs: {
    type: 'duration',
    default: 30_000,
    max: TIMEOUT_MS_MAX,
    description: 'how long requests and tunnels may continue after their route is removed',
  },
  sharesPort: {
    flag: 'share-port',
    type: 'boolean',
    description: 'start while another gateway uses the same port, to replace it without a gap',
  },
  metrics: {
    type: 'choice',
    choices: ['full', 'totals', 'off'],
    default: 'full',
    description:
      'metrics to record: full adds series for each route and upstream; off records only a few totals',
  },
  shedLateMs: {
    type: 'duration',
    default: 0,
    max: TIMEOUT_MS_MAX,
    description:
      'under overload, reject requests with 503 when a worker lags by this much, lowest priority first; default never',
  },
  // A counter takes 41 bytes.
  limitCounters: {
    type: 'integer',
    default: 262_144,
    min: 64,
    max: 16_777_216,
    description: 'how many callers rate limits can count at a time',
  },
  recordsDiskMib: {
    type: 'integer',
    default: 1_024,
    max: 1_048_576,
    description:
      'space in the data directory for access records that nodes or other destinations cannot accept now; 0: none is kept',
  },
  network: NETWORK_OPTIONS,
  clients: CLIENT_OPTIONS,
  records: {
    to: {
      flag: 'access-log',
      type: 'text',
      default: 'off',
      description: 'destination of access records: off, stdout, or a file; SIGHUP reopens the file',
    },
    format: {
      flag: 'access-log-format',
      type: 'text',
      default: 'json',
      parse: parseLogFormat,
      description:
        'json, common, combined, or a template such as "{client} {requestLine} {status}"',
    },
    query: {
      flag: 'access-log-query',
      type: 'choice',
      choices: QUERY_FORMS,
      default: 'mask',
      description: 'query strings in access records: names only (mask), complete (all), or none',
    },
    sample: {
      flag: 'access-log-sample',
      type: 'share',
      default: 1,
      description: 'share of the requests that are recorded, 0 to 1; an API can set its own',
    },
    fileBytesMax: {
      flag: 'access-log-max-size',
      type: 'size',
      min: '64KiB',
      description: 'start a new file at this size, such as 100MiB; default never',
    },
    filesKept: {
      flag: 'access-log-keep',
      type: 'integer',
      default: 5,
      min: 1,
      max: 1_000,
      description: 'how many old files are kept',
    },
  },
} as const satisfies OptionTable

/** Flags of `raftway gateway start` that are not in the options table, because the command reads them itself. */
const COMMAND_FLAGS = /^(token|token-file|ca|seal-key|plugins|log-level|help|version)$/

/** The table of `gatewayOptions` of each extension, by its name. The extension adds it with `declare module`. */
export interface GatewayOptionTables {}

/** A port for HTTP that an extension serves in all workers. */
export type ExtensionPort = HostPort & {
  /** It is for programs on this machine. No definition can reach it, and it closes after all other ports have drained. */
  readonly isLocal?: true
}

/** The options of a gateway. Those of an extension are nested under its name. `pluginOptions` contains those of all manifests, by flag. */
export const gatewayOptions = loadable('gatewayOptions.load()', async () => {
  const ofExtensions = Object.fromEntries(
    await Promise.all(
      registered().extensions.flatMap(
        (each) => each.gatewayOptions?.().then((table) => [each.name, table]) ?? [],
      ),
    ),
  ) as { readonly [Name in keyof GatewayOptionTables]: GatewayOptionTables[Name] } // Each extension has declared its own.
  const builtIn = { ...OWN_OPTIONS, ...ofExtensions }
  const flags = declaredIn('flags', (entry, earlier) => faultOfOption(entry, earlier, builtIn))
  return {
    ...builtIn,
    pluginOptions: Object.fromEntries(flags.map(({ key, spec }) => [key, spec])),
  }
})

type GatewayOptionTable = ReturnType<typeof gatewayOptions>

/** The values of the options that plugins declare, by flag. */
type PluginOptionValues = Readonly<
  Record<string, string | number | boolean | Readonly<Record<string, string>> | null>
>

/** Options of a gateway, from the command line or a test. */
export type GatewayOptions = OptionsOf<GatewayOptionTable> & {
  /** Token for nodes. Null for control planes without authentication. Never logged. */
  readonly token?: string | null
  /** The file that `token` came from. The gateway follows its changes. */
  readonly tokenFile?: string | null
  /** CA for https, in PEM. Null: the CA pinned by the token, or else the system's CAs. */
  readonly ca?: string | null
  /** Keys for secrets that no node sends: those in a definitions directory, or on a network without TLS. Default: none. */
  readonly sealKeys?: SealKeys
}

/** A host without brackets, and a port. */
export type Address = HostPort

/** The validated options, with defaults. Some are combined into the form that their users need. */
export type GatewaySettings = Omit<
  SettingsOf<Omit<GatewayOptionTable, 'pluginOptions'>>,
  'workers' | 'records'
> & {
  readonly pluginOptions: PluginOptionValues
  readonly token: string | null
  readonly tokenFile: string | null
  readonly ca: string | null
  readonly sealKeys: SealKeys
  readonly workers: number
  /** Null: there is no access log. */
  readonly records: {
    readonly settings: RecordSettings
    readonly destination: RecordDestination
  } | null
  /** For records that are delivered to nodes and other destinations. */
  readonly blocks: BlockSettings
  readonly recordsDiskBytes: number
  /** Addresses that definitions may not reach. */
  readonly denied: Omit<DenyList, 'ownPorts'>
  readonly extensionPorts: Readonly<Record<string, ExtensionPort>>
}

/** Validates options and adds defaults. Throws INVALID_REQUEST with all issues at once, each with the path of its option. */
export function readGatewayOptions(options: GatewayOptions): GatewaySettings {
  const issues: Issue[] = []
  const read = readOptions(gatewayOptions(), options, issues)
  issues.push(...brokenRules(buildRules(read)))
  if (issues.length > 0) {
    const text = issues.map((issue) => `${issue.path}: ${issue.message}`).join('; ')
    throw new RaftwayError('INVALID_REQUEST', `gateway options: ${text}`, { issues })
  }
  const { name: gateway, network } = read
  const { to, format, query, sample, fileBytesMax: bytesMax, filesKept: kept } = read.records
  const destination = { path: to === 'stdout' ? null : to, bytesMax, kept }
  return {
    ...read,
    readyCheck: read.readyCheck ?? (read.app && toTcpUrl(read.app)),
    token: options.token ?? null,
    tokenFile: options.tokenFile ?? null,
    ca: options.ca ?? null,
    sealKeys: options.sealKeys ?? [],
    workers: read.workers ?? Math.min(availableParallelism(), WORKERS_MAX),
    records: to === 'off' ? null : { settings: { gateway, format, query, sample }, destination },
    blocks: { gateway, group: read.group, query },
    recordsDiskBytes: read.recordsDiskMib * MIB,
    extensionPorts: Object.assign(
      {},
      ...registered().extensions.map((each) => each.gatewayPorts?.(read)),
    ),
    denied: {
      networks: deniedNetworks(network.denyTargets),
      allowedFolders: network.allowFiles,
      sockets: { folders: network.allowSockets, dataDir: read.dataDir },
    },
  }
}

/** These run even if individual options are invalid, so a setting may be an `Invalid`. */
function buildRules(settings: SettingsOf<typeof OWN_OPTIONS>): readonly OptionRule[] {
  const { controlUrls, definitionSource, labels, network, clients } = settings
  const texts = Object.entries(labels).flat()
  const readsFiles =
    definitionSource !== null &&
    (typeof definitionSource !== 'string' || parseScheme(definitionSource) === null)
  return [
    ...(['variableFiles', 'variableNames'] as const).map((name): OptionRule => [
      name,
      readsFiles || settings[name].length === 0,
      'needs --definitions with a file or folder: otherwise pass it to "raftway apply"',
    ]),
    [
      'controlUrls',
      controlUrls.length + settings.localControlUrls.length > 0 || definitionSource !== null,
      'specify at least one control-plane URL, or a definitions directory',
    ],
    [
      'definitionSource',
      controlUrls.length === 0 || definitionSource === null,
      'is for a gateway without a control plane; omit --control, and unset RAFTWAY_CONTROL',
    ],
    [
      'storedConfigAgeMaxMs',
      settings.storedConfigAgeMaxMs === null || definitionSource === null,
      'is for a gateway that follows nodes; omit it, or --definitions',
    ],
    [
      'localControlUrls',
      settings.localControlUrls.length === 0 || definitionSource === null,
      'is for a gateway that follows nodes; omit it, or --definitions',
    ],
    [
      'labels',
      Object.keys(labels).length <= LABELS_MAX,
      `at most ${LABELS_MAX} labels (LABELS_MAX)`,
    ],
    [
      'labels',
      !('' in labels) && texts.every((text) => text.length <= LABEL_CHARS_MAX),
      `key and value may have at most ${LABEL_CHARS_MAX} characters (LABEL_CHARS_MAX)`,
    ],
    [
      'network.proxyProtocol',
      network.proxyProtocol === 'off' || network.trustedProxies.length > 0,
      'needs --trusted-proxies: PROXY headers from other addresses are not trusted',
    ],
    [
      'clients.targetBytesMax',
      typeof clients.targetBytesMax !== 'number' ||
        !(clients.targetBytesMax >= clients.headBytesMax),
      'must be less than --client-head-bytes, because the target is a part of the head',
    ],
  ]
}

/** A mistyped URL must not be treated as a path, because the error for a missing path quotes it, with its password. */
function parseDefinitionsLocation(text: string): string | Invalid {
  const mayHavePassword = /:.*@|password=/s.test(text)
  if (!mayHavePassword || parseScheme(text) !== null || existsSync(text)) return text
  return new Invalid(
    'must be an existing file or folder, or a URL that starts with SCHEME://, without quotes or spaces',
  )
}

/** `HOST:PORT` alone means http, as in `--control` of every command. */
function parseOrigin(text: string): string | null {
  const url = parseHttpUrl(text.includes('://') ? text : `http://${text}`)
  return url?.pathname === '/' && url.search === '' ? url.origin : null
}

function parseApp(text: string): string | null {
  const origin = parseOrigin(text.replace(/^:?(?=\d+$)/, '127.0.0.1:'))
  return origin?.endsWith(':0') === true ? null : origin
}

function toTcpUrl(origin: string): string {
  const { hostname, port, protocol } = new URL(origin)
  return `tcp://${hostname}:${port || (protocol === 'https:' ? 443 : 80)}`
}

function isCheckUrl(text: string): boolean {
  const url = URL.parse(text)
  return url?.protocol === 'http:' || (url?.protocol === 'tcp:' && url.port !== '')
}

function parseLogFormat(format: string): string | Invalid {
  const isLong = format.length > RECORD_FORMAT_CHARS_MAX
  const fault = isLong
    ? `may have at most ${RECORD_FORMAT_CHARS_MAX} characters`
    : faultOfFormat(format)
  return fault === null ? format : new Invalid(fault)
}

function faultOfOption(
  { key, plugin, spec }: SectionEntry<'flags'>,
  earlier: readonly SectionEntry<'flags'>[],
  builtIn: OptionTable,
): string | null {
  if (key !== plugin && !/^[a-z][a-z0-9]*(-[a-z0-9]+)+$/.test(key))
    return 'the flag must be in kebab-case, and start with the name of the plugin'
  const flags = [
    ...flattenRows(builtIn).map(({ flag }) => flag),
    ...earlier.map((each) => each.key),
  ]
  if (flags.includes(key) || COMMAND_FLAGS.test(key)) return 'this flag already exists'
  if (!isText(spec.type, /^(text|integer|boolean|pairs)$/))
    return 'type must be text, integer, boolean or pairs'
  if (!isText(spec.description)) return 'description must be one line of text'
  const issues: Issue[] = []
  readOptions({ default: spec }, {}, issues)
  return issues[0] === undefined ? null : `the default ${issues[0].message}`
}

/** Returns the text of a PEM file, if it has a certificate and its key. */
function readPair(file: string): string | Invalid {
  try {
    const pem = readFileSync(file, 'utf8')
    process.getBuiltinModule('node:tls').createSecureContext({ cert: pem, key: pem })
    return pem
  } catch (error) {
    return new Invalid(
      `cannot read a certificate and its key from ${file}: ${describeError(error)}`,
    )
  }
}

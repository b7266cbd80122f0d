import { z } from 'zod'
import * as extensions from '../extensions/list.ts'
import { wordsOf } from '../shared/definitions/wording.ts'
import { GATEWAY_FORGOTTEN_MS, MEMBERS_MAX } from './limits.ts'
import {
  BACKUPS_KEPT_DEFAULT,
  ELECTION_MS_DEFAULT,
  HEARTBEAT_MS_DEFAULT,
  OWN_HOSTS_MAX,
  REMOVE_DEAD_MS_MAX,
  REMOVE_DEAD_MS_MIN,
  REMOVE_DEAD_VOTERS_DEFAULT,
  TICK_MS_DEFAULT,
  TOKEN_CHARS_MAX,
  TRUSTED_NETWORKS_MAX,
} from '../shared/limits.ts'
import { isDeniedNetwork } from '../shared/addresses/denied-targets.ts'
import { isHostPattern } from '../shared/addresses/own-hosts.ts'
import { nameSchema } from '../shared/definitions/common.ts'
import type { SealKeys } from '../shared/definitions/secrets/seal.ts'
import type { Issue } from '../shared/errors.ts'
import type { Logger } from '../shared/logger.ts'
import type { ApiBounds } from './api/bounds.ts'
import { isS3Address, parseS3Address } from './storage/backup/s3-address.ts'
import type { Retention } from './storage/history/retention.ts'

/** Highest rate at which stored data is read to find damage. */
const SCRUB_BYTES_PER_SECOND_DEFAULT = 2 * 1024 * 1024
/** Pause between two passes. */
const SCRUB_REST_MS_DEFAULT = 600_000
/** Rules that give people roles in the console. */
const OPENID_ROLES_MAX = 100
/** How often a node with --backup-to makes a backup, and how many it keeps. */
const BACKUP_EVERY_MS_DEFAULT = 3_600_000
const BACKUP_EVERY_MS_MAX = 7 * 24 * 3_600_000
const BACKUPS_KEPT_MAX = 10_000
/** Free disk space that a node reserves. Below it, new writes are refused. Below half of it, nothing is written. */
const DISK_RESERVE_BYTES_DEFAULT = 64 * 1024 * 1024
const CERTIFICATE_LIFETIME_MS_DEFAULT = 30 * 24 * 3_600_000
const GATEWAY_FORGOTTEN_MS_MIN = 1_000
const GATEWAY_FORGOTTEN_MS_MAX = 30 * 86_400_000

const endpointSchema = z.strictObject({ host: z.string().min(1), port: z.int().min(0).max(65_535) })
const hostPortSchema = z
  .string()
  .regex(/^(\[[0-9a-fA-F:.]+\]|[^:\s]+):[0-9]{1,5}$/, 'must be HOST:PORT')

/** A join list entry that is resolved through SRV records: `srv+NAME`, or a service name that starts with `_`. */
const serviceSchema = z
  .string()
  .regex(/^(srv\+[^:\s/]+|_[^:\s/]+)$/, 'must be HOST:PORT, srv+NAME or _service._tcp.NAME')

const openIdSchema = z.strictObject({
  issuer: z
    .url()
    .refine(
      (url) => isSecure(url) || isLoopbackHost(new URL(url).hostname),
      'must begin with https://',
    ),
  clientId: z.string().min(1),
  clientSecret: z.string().min(1).nullable(),
  roles: z
    .array(
      z.strictObject({
        claim: z.string().min(1).nullable(),
        value: z.string(),
        role: z.enum(['admin', 'editor', 'viewer']),
      }),
    )
    .min(1)
    .max(OPENID_ROLES_MAX),
})

export type OpenIdOptions = z.input<typeof openIdSchema>

const S3_FORM =
  'must be a folder or s3://BUCKET/PREFIX, with ?path-style=true if the server needs it. ' +
  'The name of a bucket has 3 to 63 small letters, digits, "-" and "."'

const EXTENSIONS: readonly {
  readonly name: string
  readonly nodeOptions?: () => Promise<{ readonly schema: z.ZodType }>
}[] = Object.values(extensions)

/** The options of each extension are under its name. */
const extensionSchemas: object = Object.fromEntries(
  await Promise.all(
    EXTENSIONS.map(async ({ name, nodeOptions }) => [
      name,
      (await nodeOptions?.())?.schema ?? z.never().optional(),
    ]),
  ),
)

type ExtensionOptions = { readonly [Name in keyof typeof extensions]?: unknown }

const optionsSchema = z
  .strictObject({
    ...extensionSchemas,
    name: nameSchema,
    dataDir: z.string().min(1),
    api: endpointSchema,
    peer: endpointSchema,
    join: z.array(z.union([serviceSchema, hostPortSchema])).max(64),
    expect: z.int().min(1).max(15).nullable(),
    /** Whether a removed node sets its data aside at its next start, and joins as a new member. */
    rejoin: z.boolean().default(false),
    advertiseApi: z.url({ protocol: /^https?$/ }).nullable(),
    advertisePeer: hostPortSchema.nullable(),
    /** Null: off if only this machine can reach the node, otherwise on. */
    auth: z.enum(['on', 'off']).nullable().default(null),
    /** Allows settings that are unsafe if other machines can reach the node. */
    insecure: z.boolean().default(false),
    /** Additional host names that the API accepts without a token. */
    apiHosts: z
      .array(z.string().refine(isHostPattern, 'must be a host without a port, such as *.internal'))
      .max(OWN_HOSTS_MAX)
      .default([]),
    /** Networks that this node must not call for any definition. */
    denyTargets: z
      .array(z.string().refine(isDeniedNetwork, 'must be a network, "default" or "none"'))
      .max(TRUSTED_NETWORKS_MAX)
      .default([]),
    /** Serves metrics without a token. */
    openMetrics: z.boolean().default(false),
    /** Null: on if calls need tokens or another TLS option is given, otherwise off. */
    tls: z.enum(['on', 'off']).nullable().default(null),
    /** PEM files for the API; null for a certificate of the cluster authority. */
    apiCert: z.string().min(1).nullable().default(null),
    apiKey: z.string().min(1).nullable().default(null),
    /** A founding token, or a token with the role node. */
    joinToken: z.string().min(1).max(TOKEN_CHARS_MAX).nullable().default(null),
    certLifetimeMs: z
      .int()
      .min(1_000)
      .max(10 * 365 * 24 * 3_600_000)
      .default(CERTIFICATE_LIFETIME_MS_DEFAULT),
    /** DNS server that is asked for join list and peer names before the system's resolver. */
    dnsServer: hostPortSchema.nullable().default(null),
    removeDeadAfterMs: z
      .int()
      .min(REMOVE_DEAD_MS_MIN)
      .max(REMOVE_DEAD_MS_MAX)
      .nullable()
      .default(null),
    forgetGatewaysAfterMs: z
      .int()
      .min(GATEWAY_FORGOTTEN_MS_MIN)
      .max(GATEWAY_FORGOTTEN_MS_MAX)
      .default(GATEWAY_FORGOTTEN_MS),
    /** A folder or an S3 address for backups; null for none. */
    backupTo: z.string().min(1).refine(isBackupPlace, S3_FORM).nullable().default(null),
    backupEveryMs: z.int().min(1_000).max(BACKUP_EVERY_MS_MAX).default(BACKUP_EVERY_MS_DEFAULT),
    backupKeep: z.int().min(1).max(BACKUPS_KEPT_MAX).default(BACKUPS_KEPT_DEFAULT),
    removeDeadMin: z.int().min(1).max(MEMBERS_MAX).default(REMOVE_DEAD_VOTERS_DEFAULT),
    tickMs: z.int().min(1).max(1_000).default(TICK_MS_DEFAULT),
    heartbeatMs: z.int().min(1).max(10_000).default(HEARTBEAT_MS_DEFAULT),
    /** Whether a damaged store may be replaced by data of the other members. */
    healCorrupt: z.boolean().default(true),
    diskReserveBytes: z
      .int()
      .min(1024 * 1024)
      .default(DISK_RESERVE_BYTES_DEFAULT),
    /** 0 turns scrubbing off. */
    scrubBytesPerSecond: z.int().min(0).default(SCRUB_BYTES_PER_SECOND_DEFAULT),
    scrubRestMs: z.int().min(1).default(SCRUB_REST_MS_DEFAULT),
    electionMs: z.int().min(10).max(60_000).default(ELECTION_MS_DEFAULT),
    /** Where people log in to the console. Null: with tokens only. */
    openId: openIdSchema.nullable().default(null),
  })
  .refine(({ tickMs, heartbeatMs }) => heartbeatMs >= tickMs, {
    path: ['heartbeatMs'],
    message: 'must be at least --tick-ms',
  })
  .refine(({ heartbeatMs, electionMs }) => electionMs >= 3 * heartbeatMs, {
    path: ['electionMs'],
    message: 'must be at least three heartbeats, or one late packet starts an election',
  })
  .refine(({ expect, join }) => expect === null || expect <= 1 || join.length > 0, {
    path: ['join'],
    message: 'must name the peers when --expect is above 1',
  })
  .refine(({ rejoin, join }) => !rejoin || join.length > 0, {
    path: ['rejoin'],
    message: 'requires --join, with the peer addresses of the cluster',
  })
  .refine(({ expect, join }) => expect === null || 2 * expect > new Set(join).size, {
    path: ['expect'],
    message: 'must be more than half of --join, or two clusters could come of one list',
  })
  .refine((options) => options.auth !== 'off' || mayBeOpen(options), {
    path: ['auth'],
    message: 'off makes everybody an admin who reaches the node: give --insecure if that is meant',
  })
  .refine(({ apiCert, apiKey }) => (apiCert === null) === (apiKey === null), {
    path: ['apiKey'],
    message: 'and --api-cert go together',
  })
  .refine(({ tls, apiCert }) => tls !== 'off' || apiCert === null, {
    path: ['tls'],
    message: 'off and --api-cert exclude each other',
  })
  .refine((options) => usesTls(options) || !needsTokens(options) || !mayBeOpen(options), {
    path: ['tls'],
    message:
      'is off, but a node that asks for tokens needs TLS to recognize other nodes: remove --tls off, or give --auth off',
  })
  .refine((options) => options.joinToken === null || usesTls(options), {
    path: ['joinToken'],
    message: 'is for a cluster with TLS: remove it, or remove --tls off',
  })
  .refine((options) => usesTls(options) || mayBeOpen(options), {
    path: ['tls'],
    message:
      'is off, and the node can be reached from other machines. Three ways out: --tls on (certificates of a cluster ' +
      'authority, with --join-token where nodes join each other), addresses of this machine only (127.0.0.1), or ' +
      '--insecure --auth off, if everybody in this network may read and change everything',
  })
  .refine(
    (options) =>
      options.advertiseApi === null || isSecure(options.advertiseApi) || servesPlainHttp(options),
    { path: ['advertiseApi'], message: 'must begin with https://: this node speaks TLS' },
  )
  .refine(({ api, advertiseApi }) => advertiseApi !== null || !WILDCARDS.includes(api.host), {
    path: ['advertiseApi'],
    message: 'is needed because --api listens on every address. Give the URL that others use',
  })
  .refine(({ peer, advertisePeer }) => advertisePeer !== null || !WILDCARDS.includes(peer.host), {
    path: ['advertisePeer'],
    message:
      'is needed because --peer listens on every address. Give the HOST:PORT that other nodes use',
  })

function isBackupPlace(text: string): boolean {
  return !isS3Address(text) || parseS3Address(text) !== null
}

/** Addresses for all interfaces. A node can listen on them, but others cannot connect to them. */
const WILDCARDS = ['0.0.0.0', '::', '[::]']

/** Options of one node. Times are in milliseconds. Port 0 lets the system choose. */
export type ServerOptions = z.input<typeof optionsSchema> &
  ExtensionOptions & {
    readonly logger: Logger
    /** Keys that encrypt secrets in definitions. Without them, definitions with secrets are refused. */
    readonly sealKeys?: SealKeys
    /** Called once with the first admin's token, on the leader that creates it. Without it, nobody gets the token. */
    readonly announceToken?: (token: string) => void
    /** Overrides limits of the API. The command line has no such option. */
    readonly bounds?: Partial<ApiBounds>
    /** Overrides how much log and history the node keeps. The command line has no such option. */
    readonly retention?: Partial<Retention>
  }

export type CheckedServerOptions = z.output<typeof optionsSchema>

/** Whether calls need a token. Not if only this machine can reach the node and no TLS option is given. */
export function needsTokens(options: TlsOptions): boolean {
  return options.auth === null
    ? usesTls(options) || !isLoopbackOnly(options)
    : options.auth === 'on'
}

/** Who may use the API, according to the options. */
export function apiAccessOf(options: CheckedServerOptions): {
  readonly isOpen: boolean
  readonly isLoopback: boolean
  readonly hosts: readonly string[]
  readonly hasOpenMetrics: boolean
} {
  return {
    isOpen: !needsTokens(options),
    isLoopback: isLoopbackOnly(options),
    hosts: apiHostsOf(options),
    hasOpenMetrics: options.openMetrics,
  }
}

/** Host names of the API. */
function apiHostsOf({ api, apiHosts, advertiseApi }: CheckedServerOptions): string[] {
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

/** Whether clients may call the API without TLS. `--auth on` alone leaves that possible on loopback, where nobody can listen in. */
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

export function isLoopbackHost(host: string): boolean {
  return (
    host === 'localhost' || host === '::1' || host === '[::1]' || /^127(\.\d{1,3}){3}$/.test(host)
  )
}

function issueOf(issue: z.core.$ZodIssue): Issue {
  const isSize = issue.code === 'too_small' || issue.code === 'too_big'
  const message = isSize ? wordsOf(issue, optionsSchema, undefined) : issue.message
  return { path: issue.path.join('.'), message }
}

/** Validates the options. Returns all issues if there are any. */
export function checkServerOptions(
  options: ServerOptions,
):
  | { readonly ok: true; readonly options: CheckedServerOptions }
  | { readonly ok: false; readonly issues: readonly Issue[] } {
  const { logger: _logger, announceToken: _announce, sealKeys: _keys, ...rest } = options
  const { bounds: _bounds, retention: _retention, ...plain } = rest
  const parsed = optionsSchema.safeParse(plain)
  if (parsed.success) return { ok: true, options: parsed.data }
  return {
    ok: false,
    issues: parsed.error.issues.map(issueOf),
  }
}

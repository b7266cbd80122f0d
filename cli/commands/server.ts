import type { Server, ServerOptions } from '../../control-plane/main.ts'
import {
  ELECTION_MS_DEFAULT,
  HEARTBEAT_MS_DEFAULT,
  REMOVE_DEAD_MS_MAX,
  REMOVE_DEAD_MS_MIN,
  REMOVE_DEAD_VOTERS_DEFAULT,
  REVISION_BUMP,
  TICK_MS_DEFAULT,
} from '../../shared/limits.ts'
import { SILENT } from '../../shared/logger.ts'
import { OUTPUT_OPTION } from '../client-options.ts'
import { defineCommand, type OptionSpecs } from '../command.ts'
import { EXIT } from '../exit-codes.ts'
import { UsageError, offline } from '../failures.ts'
import { printJson } from '../output.ts'
import { CONFIRMATION, explainRecovery, isTyped, tellRecovery } from '../recovery.ts'
import {
  readByteSize,
  readDuration,
  hostPortText,
  readHostPort,
  nameOfHost,
} from '../start/option-values.ts'
import { ADMIN_TOKEN_OPTION, adminTokenTaker } from '../start/admin-token-file.ts'
import * as extensions from '../../extensions/list.ts'
import { BACKUP_OPTIONS, readBackupOptions } from '../start/backup-options.ts'
import { OPENID_OPTIONS, readOpenIdArguments } from '../start/openid-options.ts'
import { compileEarly } from '../start/compile-early.ts'
import { boundHeap } from '../start/heap.ts'
import { refuseOptions } from '../start/refuse-options.ts'
import { DENY_TARGETS_OPTION } from '../start/network-options.ts'
import { LOG_OPTION, processLogger } from '../start/log.ts'
import { readSealKeyOption, SEAL_KEY_OPTION, warnOfReaders } from '../start/secret-files.ts'
import { restartIfRemovedEarlier } from '../start/rejoin.ts'
import { runUntilStopped } from '../start/run-until-stopped.ts'
import { readTlsOptions, TLS_OPTIONS } from '../start/tls-options.ts'
import { PLUGINS_OPTION } from '../parse/plugins-option.ts'

/** The options that an extension adds to nodes. The result of `read` is passed on under the extension's name. */
type NodeOptions = {
  readonly flags: OptionSpecs
  read(args: Readonly<Record<string, unknown>>): Promise<unknown>
  /** Flags by the paths of issues. */
  readonly flagNames: Readonly<Record<string, string>>
}

const EXTENSIONS: readonly {
  readonly name: string
  readonly nodeOptions?: () => Promise<NodeOptions>
}[] = Object.values(extensions)
const ADDED = await Promise.all(
  EXTENSIONS.flatMap(
    ({ name, nodeOptions }) => nodeOptions?.().then((own) => ({ name, ...own })) ?? [],
  ),
)

const START = defineCommand({
  usage: 'server start',
  summary: 'Run a control-plane node',
  examples: [
    ['raftway server start', 'A cluster of one, which others can join later'],
    [
      'raftway server start --name n1 --peer 10.0.0.1:7401 --join 10.0.0.1:7401,10.0.0.2:7401,10.0.0.3:7401 --expect 3',
      'The same line on three machines, each with its own name and address, forms a cluster of three',
    ],
  ],
  positionals: {},
  options: {
    name: { type: 'string', describe: 'name of the node; default the host name' },
    'data-dir': {
      type: 'string',
      default: './raftway-data',
      describe: 'directory for its state',
    },
    api: { type: 'string', default: '127.0.0.1:7400', describe: 'HOST:PORT of the HTTP API' },
    ...PLUGINS_OPTION,
    peer: { type: 'string', default: '127.0.0.1:7401', describe: 'HOST:PORT for other nodes' },
    join: {
      type: 'string',
      default: '',
      describe:
        'peer addresses of a cluster or of fresh nodes, separated by commas: HOST:PORT (every address of the name) or srv+NAME',
    },
    expect: {
      type: 'number',
      describe:
        'form a cluster once this many fresh nodes see each other; more than half of the join list',
    },
    rejoin: {
      type: 'boolean',
      describe:
        'if the node was removed before this start: set its data aside, and join again as a new member; requires --join',
    },
    'advertise-api': { type: 'string', describe: 'URL under which others reach the API' },
    'advertise-peer': {
      type: 'string',
      describe: 'HOST:PORT under which other nodes reach the peer port',
    },
    auth: {
      type: 'string',
      choices: ['on', 'off'],
      describe: 'whether calls need a token; default on, but off if only this machine can connect',
    },
    ...ADMIN_TOKEN_OPTION,
    insecure: { type: 'boolean', describe: 'allow options that are not safe in a network' },
    ...SEAL_KEY_OPTION,
    'api-hosts': {
      type: 'string',
      describe:
        'host names accepted from callers without a token, such as api.internal,*.test; default its addresses, localhost, the host name and the host of --advertise-api',
    },
    'deny-targets': DENY_TARGETS_OPTION,
    'open-metrics': { type: 'boolean', describe: '/metrics needs no token' },
    ...TLS_OPTIONS,
    'dns-server': {
      type: 'string',
      describe: 'HOST:PORT of the DNS server for --join and peer names',
    },
    'remove-dead-after': {
      type: 'string',
      describe: 'remove members that were silent for this long, such as 24h; default never',
    },
    'remove-dead-min': {
      type: 'number',
      default: REMOVE_DEAD_VOTERS_DEFAULT,
      describe: '--remove-dead-after leaves at least this many voters',
    },
    ...BACKUP_OPTIONS,
    'forget-gateways-after': {
      type: 'string',
      default: '1h',
      describe: 'how long --wait counts a gateway that disappeared without stopping',
    },
    'tick-ms': {
      type: 'number',
      default: TICK_MS_DEFAULT,
      describe: 'time between two ticks of the consensus clock',
    },
    'heartbeat-ms': {
      type: 'number',
      default: HEARTBEAT_MS_DEFAULT,
      describe: 'time between two heartbeats of the leader',
    },
    'election-ms': {
      type: 'number',
      default: ELECTION_MS_DEFAULT,
      describe: 'shortest time without a leader before an election; the longest is twice that',
    },
    'heal-corrupt': {
      type: 'string',
      choices: ['on', 'off'],
      default: 'on',
      describe: 'if data is damaged: set it aside, and get a new copy from the cluster',
    },
    'disk-reserve': {
      type: 'string',
      default: '64MiB',
      describe: 'free disk space to reserve; with less, the node refuses new writes',
    },
    'scrub-rate': {
      type: 'string',
      default: '2MiB',
      describe: 'bytes a second that the node reads from its disk to find damage; 0: none',
    },
    ...ADDED.reduce<object>((all, { flags }) => ({ ...all, ...flags }), {}),
    ...OPENID_OPTIONS,
    ...LOG_OPTION,
  },
  run: async (args, terminal) => {
    const name = args.name ?? nameOfHost()
    const logger = processLogger(args['log-level'], { node: name })
    const join = splitList(args.join)
    for (const entry of join) readJoinEntry(entry)
    const advertisePeer = args['advertise-peer'] ?? null
    const options = {
      name,
      dataDir: args['data-dir'],
      api: readHostPort('--api', args.api),
      peer: readHostPort('--peer', args.peer),
      join,
      expect: readExpect(args.expect, join),
      rejoin: args.rejoin === true,
      advertiseApi: args['advertise-api'] ?? null,
      advertisePeer:
        advertisePeer === null
          ? null
          : hostPortText(readHostPort('--advertise-peer', advertisePeer)),
      auth: args.auth ?? null,
      insecure: args.insecure === true,
      apiHosts: splitList(args['api-hosts'] ?? ''),
      denyTargets: splitList(args['deny-targets'] ?? ''),
      openMetrics: args['open-metrics'] === true,
      ...(await readTlsOptions(args)),
      dnsServer:
        args['dns-server'] === undefined
          ? null
          : hostPortText(readHostPort('--dns-server', args['dns-server'])),
      removeDeadAfterMs: readRemoveDead(args['remove-dead-after']),
      removeDeadMin: args['remove-dead-min'],
      ...readBackupOptions(args),
      forgetGatewaysAfterMs: readDuration('--forget-gateways-after', args['forget-gateways-after']),
      tickMs: args['tick-ms'],
      heartbeatMs: args['heartbeat-ms'],
      electionMs: args['election-ms'],
      healCorrupt: args['heal-corrupt'] === 'on',
      scrubBytesPerSecond: readByteSize('--scrub-rate', args['scrub-rate']),
      diskReserveBytes: readByteSize('--disk-reserve', args['disk-reserve']),
      openId: await readOpenIdArguments(args),
      logger,
      sealKeys: await readSealKeyOption(args['seal-key'], terminal.env),
      announceToken: adminTokenTaker(args['admin-token-file'], terminal, logger),
    }
    for (const added of ADDED) Object.assign(options, { [added.name]: await added.read(args) })
    const { RAFTWAY_SEAL_KEY_FILE: sealKeyFile } = terminal.env
    await warnOfReaders(
      [
        args['seal-key'] ?? sealKeyFile,
        args['join-token'],
        args['api-key'],
        args['openid-client-secret'],
      ],
      logger,
    )
    return runUntilStopped(terminal, logger, async () => {
      let server = await startNode(options)
      boundHeap(() => server.announcePause())
      compileEarly()
      // Without certificate files to reload, SIGHUP keeps its default effect. `reload` never rejects.
      if (options.apiCert !== null) terminal.onHangUp(() => void server.reload())
      if (!options.rejoin) return server
      return restartIfRemovedEarlier(server, async () => (server = await startNode(options)))
    })
  },
})

async function startNode(options: ServerOptions): Promise<Server> {
  const { startServer } = await import('../../control-plane/main.ts')
  const { logger } = options
  const server = await startServer(options).catch(refuseOptions(OPTION_NAMES))
  logger.info({ api: server.apiUrl, peer: server.peer }, 'listening')
  // A failure to form a cluster is reported through `ended`.
  server.formed.then(
    () => logger.info({ api: server.apiUrl }, 'part of a cluster'),
    () => {},
  )
  return server
}

const RECOVER = defineCommand({
  usage: 'server recover',
  summary: 'Make a new cluster from one surviving node, after the majority is lost for good',
  examples: [
    [
      'raftway server recover --force-new-cluster',
      'Explains what may be lost, and asks; the node must not run',
    ],
  ],
  positionals: {},
  options: {
    'data-dir': {
      type: 'string',
      default: './raftway-data',
      describe: 'data directory of the surviving node',
    },
    'force-new-cluster': {
      type: 'boolean',
      default: false,
      describe: 'required: confirm that this node becomes a new cluster',
    },
    yes: { type: 'boolean', default: false, describe: 'do not ask for confirmation' },
    'revision-floor': {
      type: 'number',
      describe: `first revision of the new cluster; default ${REVISION_BUMP} above the log`,
    },
    ...OUTPUT_OPTION,
  },
  run: async (args, terminal) => {
    if (!args['force-new-cluster']) {
      throw new UsageError('--force-new-cluster must be given: there is no other way to recover')
    }
    const { forceNewCluster } = await import('../../control-plane/offline.ts')
    const { survivor, refounded } = await offline(() =>
      forceNewCluster({
        dataDir: args['data-dir'],
        revision: args['revision-floor'] ?? null,
        nowMs: Date.now(),
        logger: SILENT,
        confirm: async (found) => {
          terminal.say(explainRecovery(found))
          return args.yes || (await isTyped(terminal, CONFIRMATION))
        },
      }),
    )
    if (refounded === null) {
      terminal.say('not confirmed: nothing was changed')
      return EXIT.error
    }
    if (args.output === 'json') printJson(terminal, { ...refounded, from: survivor })
    else terminal.out(tellRecovery(survivor, refounded))
    return EXIT.ok
  },
})

/** Options whose name in the node differs from that on the command line. */
const OPTION_NAMES: Readonly<Record<string, string>> = {
  removeDeadAfterMs: 'remove-dead-after',
  backupEveryMs: 'backup-every',
  forgetGatewaysAfterMs: 'forget-gateways-after',
  certLifetimeMs: 'cert-lifetime',
  scrubBytesPerSecond: 'scrub-rate',
  diskReserveBytes: 'disk-reserve',
  ...Object.fromEntries(ADDED.flatMap(({ flagNames }) => Object.entries(flagNames))),
}

/** `raftway server …`: runs and recovers control-plane nodes. */
export const SERVER_COMMANDS = [START, RECOVER]

/** Names for service lookups have no port. */
function readJoinEntry(entry: string): void {
  if (!/^(srv\+[^:\s/]+|_[^:\s/]+)$/.test(entry)) readHostPort('--join', entry)
}

function readRemoveDead(text: string | undefined): number | null {
  if (text === undefined) return null
  const ms = readDuration('--remove-dead-after', text)
  if (ms >= REMOVE_DEAD_MS_MIN && ms <= REMOVE_DEAD_MS_MAX) return ms
  throw new UsageError('--remove-dead-after must be between 1m and 30d')
}

function splitList(text: string): string[] {
  return text
    .split(',')
    .map((part) => part.trim())
    .filter((part) => part !== '')
}

/** The founders must be a majority of the list. Otherwise two clusters could form by accident. */
function readExpect(expect: number | undefined, join: readonly string[]): number | null {
  if (expect === undefined) return null
  const listed = new Set(join).size
  if (2 * expect > listed) return expect
  throw new UsageError(
    `--expect ${expect} is at most half of the ${listed} addresses of --join: two clusters could form by accident; ` +
      `expect ${Math.floor(listed / 2) + 1} or more`,
  )
}

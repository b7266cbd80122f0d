import {
  CACHE_DISK_MIB_DEFAULT,
  CACHE_MEMORY_MIB_DEFAULT,
  DRAIN_MS_DEFAULT,
  LIMIT_COUNTERS_DEFAULT,
  RECORDS_DISK_MIB_DEFAULT,
  ROUTE_DRAIN_MS_DEFAULT,
  STORE_RESPONSE_MS_DEFAULT,
} from '../../shared/limits.ts'
import { prepareWorkerThread } from '../../gateway/process/worker-thread.ts'
import { defineCommand } from '../command.ts'
import { UsageError } from '../failures.ts'
import {
  ACCESS_LOG_OPTIONS,
  hasLogFile,
  readAccessLogOptions,
} from '../start/access-log-options.ts'
import { refuseOptions } from '../start/refuse-options.ts'
import { CLIENT_OPTIONS, readClientArguments } from '../start/client-options.ts'
import { nameOfHost, readDuration } from '../start/option-values.ts'
import { LOG_OPTION } from '../start/log.ts'
import { NETWORK_OPTIONS, readNetworkArguments } from '../start/network-options.ts'
import { readGatewayToken } from '../start/gateway-token.ts'
import { readSealKeyOption, SEAL_KEY_OPTION, warnOfReaders } from '../start/secret-files.ts'
import { runUntilStopped } from '../start/run-until-stopped.ts'
import { textOf } from '../trust.ts'
import { TOKEN_OPTIONS } from '../token-option.ts'
import { PLUGINS_OPTION } from '../parse/plugins-option.ts'

/** `raftway gateway start`: runs a gateway in this process. */
export const GATEWAY_COMMANDS = [
  defineCommand({
    usage: 'gateway start',
    summary: 'Run a gateway',
    examples: [
      [
        'raftway gateway start --name gw1',
        'Follow the control plane on this machine, serve port 8080',
      ],
      [
        'raftway gateway start --name edge1 --control http://10.0.0.1:7400,http://10.0.0.2:7400 --http 0.0.0.0:80',
        'Follow either of two nodes',
      ],
      [
        'raftway gateway start --name gw1 --control http://10.0.0.1:7400 --token @gw1.token',
        'With the token that "raftway token create --role gateway" printed',
      ],
      ['raftway gateway start --definitions ./definitions', 'Serve files, without a control plane'],
    ],
    positionals: {},
    options: {
      name: { type: 'string', describe: 'name of the gateway; default the host name' },
      control: {
        type: 'string',
        describe: 'API urls of control-plane nodes; default http://127.0.0.1:7400',
      },
      ...TOKEN_OPTIONS,
      ca: {
        type: 'string',
        describe:
          'PEM file with the authorities to trust for https; default: the one that the token names, or those of the system',
      },
      ...PLUGINS_OPTION,
      http: { type: 'string', default: '0.0.0.0:8080', describe: 'HOST:PORT for traffic' },
      https: {
        type: 'string',
        describe: 'HOST:PORT for TLS traffic, with the Certificates of the cluster; default none',
      },
      ...SEAL_KEY_OPTION,
      status: {
        type: 'string',
        default: '127.0.0.1:8081',
        describe: 'HOST:PORT of the status port',
      },
      'data-dir': {
        type: 'string',
        default: './raftway-gateway-data',
        describe: 'directory for the last good config',
      },
      workers: { type: 'number', describe: 'worker threads; default one for each core' },
      label: {
        type: 'list',
        describe: 'KEY=VALUE, shown in `raftway gateways`; may be repeated',
      },
      definitions: {
        type: 'string',
        describe: 'serve definitions from this file or folder, without a control plane',
      },
      'stop-delay': {
        type: 'string',
        describe:
          'when the gateway stops: how long it still accepts requests, while /readyz responds with 503, such as 10s; default none',
      },
      'drain-ms': {
        type: 'number',
        default: DRAIN_MS_DEFAULT,
        describe: 'when the gateway stops: how long it waits for requests under way',
      },
      'route-drain-ms': {
        type: 'number',
        default: ROUTE_DRAIN_MS_DEFAULT,
        describe: 'how long requests and tunnels may continue after their route is removed',
      },
      'share-port': {
        type: 'boolean',
        default: false,
        describe: 'start while another gateway uses the same port, to replace it without a gap',
      },
      metrics: {
        type: 'string',
        choices: ['full', 'totals', 'off'],
        default: 'full',
        describe:
          'metrics to record: full adds series for each route and upstream; off records only a few totals',
      },
      'shed-late-ms': {
        type: 'number',
        default: 0,
        describe:
          'under overload, refuse requests with 503: when a worker is this late, those with the lowest priority first; default never',
      },
      'limit-counters': {
        type: 'number',
        default: LIMIT_COUNTERS_DEFAULT,
        describe: 'how many callers rate limits can count at a time',
      },
      'cache-memory-mib': {
        type: 'number',
        default: CACHE_MEMORY_MIB_DEFAULT,
        describe: 'memory for responses that the plugin "cache" stores, for all workers together',
      },
      'cache-disk-mib': {
        type: 'number',
        default: CACHE_DISK_MIB_DEFAULT,
        describe: 'room in the data directory for stored responses above 64 KiB; 0: none is kept',
      },
      'records-disk-mib': {
        type: 'number',
        default: RECORDS_DISK_MIB_DEFAULT,
        describe:
          'room in the data directory for access records that nodes or Sinks do not take now; 0: none is kept',
      },
      redis: {
        type: 'string',
        describe:
          'redis://[USER:PASSWORD@]HOST[:PORT][/DB] (rediss:// for TLS) for exact limits of scope cluster; prefer RAFTWAY_REDIS, which does not show in process lists',
      },
      'redis-answer-ms': {
        type: 'number',
        default: STORE_RESPONSE_MS_DEFAULT,
        describe: 'how long a request waits for the Redis; then onFailure of the limit decides',
      },
      otlp: {
        type: 'string',
        describe: 'URL of an OpenTelemetry collector for traces, such as http://127.0.0.1:4318',
      },
      'otlp-sample': {
        type: 'share',
        default: 1,
        describe: 'share of the traces that start at this gateway and are recorded, 0 to 1',
      },
      ...NETWORK_OPTIONS,
      ...CLIENT_OPTIONS,
      ...ACCESS_LOG_OPTIONS,
      ...LOG_OPTION,
    },
    run: async (args, terminal) => {
      // First, so that the thread loads its code in parallel with the steps below.
      prepareWorkerThread()
      const { processLogger } = await import('../start/log.ts')
      const name = args.name ?? nameOfHost()
      const definitionsDir = args.definitions ?? null
      const control = args.control ?? (definitionsDir === null ? 'http://127.0.0.1:7400' : '')
      const logger = processLogger(args['log-level'], { gateway: name })
      const options = {
        name,
        controlUrls: control.split(',').flatMap(readUrl),
        token: await readGatewayToken(args, logger),
        ca: args.ca === undefined ? null : await textOf(args.ca),
        http: args.http,
        https: args.https ?? null,
        sealKeys: await readSealKeyOption(args['seal-key'], terminal.env),
        status: args.status,
        dataDir: args['data-dir'],
        workers: args.workers,
        labels: readLabels(args.label ?? []),
        definitionsDir,
        stopDelayMs: readDelay(args['stop-delay']),
        drainMs: args['drain-ms'],
        shedLateMs: args['shed-late-ms'],
        routeDrainMs: args['route-drain-ms'],
        sharesPort: args['share-port'],
        metrics: args.metrics,
        limitCounters: args['limit-counters'],
        redis: args.redis ?? null,
        redisAnswerMs: args['redis-answer-ms'],
        otlp: args.otlp ?? null,
        otlpSample: args['otlp-sample'],
        records: readAccessLogOptions(args),
        recordsDiskMib: args['records-disk-mib'],
        network: readNetworkArguments(args),
        clients: readClientArguments(args),
        cache: { memoryMib: args['cache-memory-mib'], diskMib: args['cache-disk-mib'] },
      }
      const { RAFTWAY_SEAL_KEY_FILE: sealKeyFile } = terminal.env
      await warnOfReaders(
        [args['seal-key'] ?? sealKeyFile, args.token ?? args['token-file']],
        logger,
      )
      const { startGateway } = await import('../../gateway/main.ts')
      return runUntilStopped(terminal, logger, async () => {
        const gateway = await startGateway(options, logger).catch(refuseOptions(OPTION_NAMES))
        if (hasLogFile(args)) terminal.onHangUp(() => gateway.reopenRecords())
        const { httpPort, httpsPort, statusPort } = gateway
        logger.info({ httpPort, httpsPort, statusPort }, 'listening')
        return gateway
      })
    },
  }),
]

/** Parses `--stop-delay`, which may be 0. */
function readDelay(text = '0'): number {
  return /^0[a-z]*$/.test(text) ? 0 : readDuration('--stop-delay', text)
}

/** Parses a URL like `--control` of every command: HOST:PORT alone means http. */
function readUrl(text: string): readonly string[] {
  const url = text.trim()
  if (url === '') return []
  return [url.includes('://') ? url : `http://${url}`]
}

/** Options whose name in the gateway differs from that on the command line. */
const OPTION_NAMES: Readonly<Record<string, string>> = {
  controlUrls: 'control',
  definitionsDir: 'definitions',
  stopDelayMs: 'stop-delay',
  sharesPort: 'share-port',
  labels: 'label',
}

function readLabels(texts: readonly string[]): Readonly<Record<string, string>> {
  return Object.fromEntries(
    texts.map((text) => {
      const parts = /^([^=]+)=(.*)$/.exec(text)
      if (parts === null) throw new UsageError(`--label must be KEY=VALUE, not "${text}"`)
      return [parts[1] ?? '', parts[2] ?? '']
    }),
  )
}

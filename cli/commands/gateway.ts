import { resolve } from 'node:path'
import type { RunningGateway } from '#gateway/main.ts'
import { DATA_DIR_DEFAULT, gatewayOptions } from '#gateway/process/options.ts'
import { nameOfHost } from '#shared/process/options.ts'
import {
  defineCommand,
  type Command,
  type ArgumentsOf,
  type Terminal,
} from '#shared/registry/command.ts'
import { EXIT, type ExitCode } from '#shared/registry/exit-codes.ts'
import { CommandFailure } from '../command/failures.ts'
import { OUTPUT_OPTION, printJson } from '../command/output.ts'
import { describeError } from '#shared/base/errors.ts'
import type { Logger } from '#shared/base/logger.ts'
import { hasCode } from '#shared/process/files.ts'
import { CONFIG_OPTION } from '../parse/config-option.ts'
import { PLUGINS_OPTION } from '../parse/plugins-option.ts'
import { readGatewayToken } from '../start/gateway-token.ts'
import { LOG_OPTION, processLogger } from '../start/log.ts'
import { toFlags, readFlags, refuseOptions } from '../start/option-values.ts'
import { sendToGateway } from '../start/reload-socket.ts'
import { Reloader } from '../start/reloader.ts'
import { runUntilStopped, type RunningServer } from '../start/run-until-stopped.ts'
import { readSealKeyOption, warnOfReaders, GATEWAY_SEAL_KEY_OPTION } from '../start/secret-files.ts'
import { findPredecessor } from '../start/successor.ts'
import { readToken, TOKEN_OPTIONS, resolveTokenFile } from '../token-option.ts'
import { readCaFile } from '../trust.ts'

/** The default of `--forget-after` in Kubernetes. */
const POD_FORGOTTEN_MS = 180_000

const DATA_DIR_OPTION = {
  'data-dir': {
    type: 'string',
    default: DATA_DIR_DEFAULT,
    describe: 'data directory of the gateway',
  },
} as const

/** The headings in the help of the commands that run a gateway. */
export const START_SECTIONS = {
  Options: [
    'config',
    'name',
    'group',
    'app',
    'label',
    'data-dir',
    'workers',
    'plugins',
    'log-level',
  ],
  'Source of definitions': [
    'control',
    'learn-members',
    'token',
    'token-file',
    'ca',
    'definitions',
    'variables',
    'env',
    'seal-key',
  ],
  Listeners: [
    'http',
    'https',
    'https-certificate',
    'http2',
    'status',
    'status-hosts',
    'listener-ports',
    'stream-ports',
    'stream-host',
  ],
  'Behind a load balancer': ['trusted-proxies', 'client-address-from', 'proxy-protocol'],
  'Readiness and shutdown': [
    'ready-check',
    'forget-after',
    'stop-delay',
    'drain',
    'route-drain',
    'share-port',
  ],
  'Limits on clients': [
    'client-head',
    'client-idle',
    'client-body-rate',
    'client-keep-alive',
    'client-requests',
    'client-streams',
    'client-connections',
    'client-address-connections',
    'client-head-bytes',
    'client-head-fields',
    'client-target-bytes',
  ],
  'Rate limits and overload': ['limit-counters', 'shed-late'],
  'What definitions may access': [
    'deny-targets',
    'allow-files',
    'allow-sockets',
    'files',
    'aws-hosts',
  ],
  'Access log': [
    'access-log',
    'access-log-format',
    'access-log-query',
    'access-log-sample',
    'access-log-max-size',
    'access-log-keep',
    'records-disk-mib',
  ],
  'Metrics and traces': ['metrics'],
}

/** The options of a gateway that only `--help-all` shows. */
export const START_TUNING =
  `local-control learn-members stored-config-max-age seal-key https-certificate http2 stream-host status-hosts
  client-address-from proxy-protocol forget-after route-drain share-port client-head client-idle client-body-rate client-keep-alive
  client-requests client-streams client-connections client-address-connections client-head-bytes client-head-fields client-target-bytes shed-late
  limit-counters redis-answer deny-targets allow-files allow-sockets aws-hosts kubeconfig country-database records-disk-mib
  access-log-query access-log-sample access-log-max-size access-log-keep metrics otlp-encoding otlp-sample advertise-mesh outbound-hosts
  cache-memory-mib cache-disk-mib`.split(/\s+/)

/** Returns the options of the commands that run a gateway. */
export async function loadStartOptions() {
  const table = await gatewayOptions.load()
  return {
    ...CONFIG_OPTION,
    ...toFlags(table),
    // Repeated, as in other commands.
    variables: { type: 'list', describe: table.variableFiles.description },
    ...TOKEN_OPTIONS,
    ca: {
      type: 'string',
      describe:
        'PEM file with the CAs to trust for https; default: the CA pinned by the token, or the system CAs',
    },
    ...PLUGINS_OPTION,
    ...GATEWAY_SEAL_KEY_OPTION,
    ...LOG_OPTION,
  } as const
}

/** What a command adds to the gateway that it runs. */
type Additions = {
  /** Called when the gateway listens. Its result takes the place of `server`. */
  readonly extend?: (
    server: RunningServer,
    gateway: RunningGateway,
    logger: Logger,
  ) => Promise<RunningServer>
  /** Why `gateway reload` is refused, with the remedy. */
  readonly refusal?: string | undefined
}

/** `raftway gateway start` runs a gateway in this process. The other commands reach it through its data directory. */
export async function loadGatewayCommands(): Promise<readonly Command[]> {
  return [
    defineCommand({
      usage: 'gateway start',
      summary: 'Run a gateway',
      examples: [
        [
          'raftway gateway start --name gw1',
          'Connect to the control plane on this machine, and serve port 8080',
        ],
        [
          'raftway gateway start --name edge1 --control http://10.0.0.1:7400,http://10.0.0.2:7400 --http :80',
          'Connect to either of two nodes',
        ],
        [
          'raftway gateway start --name gw1 --control http://10.0.0.1:7400 --token @gw1.token',
          'With the token that "raftway token create --role gateway" printed',
        ],
        [
          'raftway gateway start --definitions ./definitions',
          'Read definitions from a folder, without a control plane',
        ],
        ['raftway gateway start --files site=/srv/www', 'Let routes serve the files of a folder'],
        ['raftway gateway start --config gateway.yaml', 'Read the options from a file'],
      ],
      positionals: {},
      sections: START_SECTIONS,
      tuning: START_TUNING,
      options: await loadStartOptions(),
      run: (args, terminal) => runGateway(args, terminal),
    }),
    defineCommand({
      usage: 'gateway reload',
      summary: 'Replace a running gateway with the installed program, without dropping connections',
      examples: [
        [
          'raftway gateway reload --data-dir /var/lib/raftway-gateway',
          'After you have installed a new version, or changed the file of --config',
        ],
      ],
      positionals: {},
      options: { ...DATA_DIR_OPTION, ...OUTPUT_OPTION },
      run: async (args, terminal) => {
        const { pid, version } = await request('reload', args['data-dir'], terminal.cwd)
        if (args.output === 'json') printJson(terminal, { pid, version })
        else terminal.out(`reloaded: process ${pid} serves with version ${version}\n`)
        return EXIT.ok
      },
    }),
    defineCommand({
      usage: 'gateway drain',
      summary: 'Take a running gateway out of rotation, without stopping it',
      examples: [
        [
          'raftway gateway drain --data-dir /var/lib/raftway-gateway',
          'Before you stop the application of a sidecar, such as in a preStop hook',
        ],
      ],
      positionals: {},
      options: { ...DATA_DIR_OPTION, ...OUTPUT_OPTION },
      run: async (args, terminal) => {
        const { pid } = await request('drain', args['data-dir'], terminal.cwd)
        if (args.output === 'json') printJson(terminal, { pid })
        else
          terminal.out(`drained: process ${pid} is not ready until it is restarted or reloaded\n`)
        return EXIT.ok
      },
    }),
  ]
}

/** Runs a gateway in this process until it is stopped. */
export async function runGateway(
  args: ArgumentsOf<Awaited<ReturnType<typeof loadStartOptions>>>,
  terminal: Terminal,
  { extend, refusal }: Additions = {},
): Promise<ExitCode> {
  const given = readFlags(gatewayOptions(), args)
  const logger = processLogger(args['log-level'], { gateway: given.name ?? nameOfHost() })
  const dataDir = given.dataDir ?? DATA_DIR_DEFAULT
  const predecessor = await findPredecessor()
  const options = {
    // A pod that is gone never returns under its name.
    ...('KUBERNETES_SERVICE_HOST' in terminal.env && { forgetAfterMs: POD_FORGOTTEN_MS }),
    ...given,
    controlUrls:
      given.controlUrls ??
      (given.definitionSource || given.localControlUrls ? [] : ['http://127.0.0.1:7400']),
    // A reload must not replace a gateway that has a token with one that has none.
    token: await (predecessor === null ? readGatewayToken(args, dataDir, logger) : readToken(args)),
    tokenFile: resolveTokenFile(args),
    ca: args.ca === undefined ? null : await readCaFile(args.ca),
    sealKeys: await readSealKeyOption(args['seal-key'], terminal.env),
  }
  const { RAFTWAY_SEAL_KEY_FILE: sealKeyFile } = terminal.env
  await warnOfReaders([args['seal-key'] ?? sealKeyFile, args.token ?? args['token-file']], logger)
  const { startGateway } = await import('#gateway/main.ts')
  return runUntilStopped(terminal, logger, async () => {
    const gateway = await startGateway(options, logger, predecessor?.inheritance)
      .catch(refuseOptions(gatewayOptions()))
      .catch(async (error: unknown) => {
        await predecessor?.report(describeError(error))
        throw error
      })
    const hasLogFile = !['off', 'stdout'].includes(given.records?.to ?? 'off')
    if (hasLogFile) terminal.onHangUp(() => gateway.reopenRecords())
    const { handover, httpPort, httpsPort, statusPort } = gateway
    const reloader = new Reloader({
      handover,
      announceStop: () => gateway.announceStop(),
      refusal,
      dataDir,
      env: terminal.env,
      logger,
    })
    await reloader.open(predecessor)
    logger.info(
      { httpPort: httpPort || null, httpsPort, statusPort, ...gateway.otherPorts },
      'listening',
    )
    const server: RunningServer = {
      finished: reloader.replaced,
      isStuck: () => gateway.isStuck(),
      async stop(signal) {
        await reloader.close()
        await gateway.stop(signal === 'SIGINT' ? 'close' : 'drain')
      },
    }
    return extend?.(server, gateway, logger) ?? server
  })
}

async function request(action: 'drain' | 'reload', dataDir: string, cwd: string) {
  const result = await sendToGateway(resolve(cwd, dataDir), action).catch((error: unknown) => {
    const message = hasCode(error, 'EACCES')
      ? `cannot access ${dataDir}: run this command as root, or as the user of the gateway`
      : `no gateway is running in ${dataDir} (${describeError(error)}): start it, or give its --data-dir`
    throw new CommandFailure(EXIT.error, message)
  })
  if (result.ok) return result
  throw new CommandFailure(
    EXIT.error,
    `the gateway in ${dataDir} was not ${action}ed: ${result.reason}.`,
  )
}

import { GATEWAY_OPTIONS } from '../../gateway/process/options.ts'
import { nameOfHost } from '../../shared/process/options.ts'
import { defineCommand } from '../../shared/command/command.ts'
import { PLUGINS_OPTION } from '../parse/plugins-option.ts'
import { readGatewayToken } from '../start/gateway-token.ts'
import { LOG_OPTION, processLogger } from '../start/log.ts'
import { flagsOf, readFlags, refuseOptions } from '../start/option-values.ts'
import { runUntilStopped } from '../start/run-until-stopped.ts'
import { readSealKeyOption, warnOfReaders, GATEWAY_SEAL_KEY_OPTION } from '../start/secret-files.ts'
import { TOKEN_OPTIONS, tokenFileOf } from '../token-option.ts'
import { textOf } from '../trust.ts'

/** The default of `--forget-after` in Kubernetes. */
const POD_FORGOTTEN_MS = 180_000

/** `raftway gateway start`: runs a gateway in this process. */
export const GATEWAY_COMMANDS = [
  defineCommand({
    usage: 'gateway start',
    summary: 'Run a gateway',
    examples: [
      [
        'raftway gateway start --name gw1',
        'Connect to the control plane on this machine, and serve port 8080',
      ],
      [
        'raftway gateway start --name edge1 --control http://10.0.0.1:7400,http://10.0.0.2:7400 --http 0.0.0.0:80',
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
    ],
    positionals: {},
    sections: {
      Options: ['name', 'group', 'label', 'data-dir', 'workers', 'plugins', 'log-level'],
      'Source of definitions': ['control', 'token', 'token-file', 'ca', 'definitions', 'seal-key'],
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
        'drain-ms',
        'route-drain-ms',
        'share-port',
      ],
      'Limits on clients': [
        'client-head-ms',
        'client-idle-ms',
        'client-body-rate',
        'client-keep-alive-ms',
        'client-requests',
        'client-connections',
        'client-address-connections',
        'client-head-bytes',
        'client-head-fields',
        'client-target-bytes',
      ],
      'Rate limits and overload': ['limit-counters', 'redis', 'redis-answer-ms', 'shed-late-ms'],
      'What definitions may access': [
        'deny-targets',
        'allow-files',
        'files',
        'aws-hosts',
        'kubeconfig',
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
      'Metrics and traces': ['metrics', 'otlp', 'otlp-sample'],
    },
    options: {
      ...flagsOf(GATEWAY_OPTIONS),
      ...TOKEN_OPTIONS,
      ca: {
        type: 'string',
        describe:
          'PEM file with the CAs to trust for https; default: the CA pinned by the token, or the system CAs',
      },
      ...PLUGINS_OPTION,
      ...GATEWAY_SEAL_KEY_OPTION,
      ...LOG_OPTION,
    },
    run: async (args, terminal) => {
      const given = readFlags(GATEWAY_OPTIONS, args)
      const logger = processLogger(args['log-level'], { gateway: given.name ?? nameOfHost() })
      const options = {
        // A pod that is gone never returns under its name.
        ...('KUBERNETES_SERVICE_HOST' in terminal.env && { forgetAfterMs: POD_FORGOTTEN_MS }),
        ...given,
        controlUrls:
          given.controlUrls ??
          (given.definitionsDir || given.localControlUrls ? [] : ['http://127.0.0.1:7400']),
        token: await readGatewayToken(args, given.dataDir ?? '', logger),
        tokenFile: tokenFileOf(args),
        ca: args.ca === undefined ? null : await textOf(args.ca),
        sealKeys: await readSealKeyOption(args['seal-key'], terminal.env),
      }
      const { RAFTWAY_SEAL_KEY_FILE: sealKeyFile } = terminal.env
      await warnOfReaders(
        [args['seal-key'] ?? sealKeyFile, args.token ?? args['token-file']],
        logger,
      )
      const { startGateway } = await import('../../gateway/main.ts')
      return runUntilStopped(terminal, logger, async () => {
        const gateway = await startGateway(options, logger).catch(refuseOptions(GATEWAY_OPTIONS))
        const hasLogFile = !['off', 'stdout'].includes(given.records?.to ?? 'off')
        if (hasLogFile) terminal.onHangUp(() => gateway.reopenRecords())
        const { httpPort, httpsPort, statusPort } = gateway
        logger.info({ httpPort, httpsPort, statusPort }, 'listening')
        return gateway
      })
    },
  }),
]

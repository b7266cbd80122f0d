import type { Server, ServerOptions } from '#control-plane/main.ts'
import { DATA_DIR_DEFAULT, nodeOptions } from '#control-plane/options.ts'
import { REVISION_BUMP } from '#shared/base/bounds.ts'
import { SILENT } from '#shared/base/logger.ts'
import { nameOfHost } from '#shared/process/options.ts'
import { defineCommand, type Command } from '#shared/registry/command.ts'
import { EXIT } from '#shared/registry/exit-codes.ts'
import { UsageError, offline } from '../command/failures.ts'
import { OUTPUT_OPTION, printResult } from '../command/output.ts'
import {
  CONFIRMATION,
  describeNextSteps,
  explainRecovery,
  isTyped,
  describeRecovery,
} from '../recovery.ts'
import {
  ADMIN_TOKEN_OPTION,
  adminTokenHandlers,
  derivedAdminToken,
} from '../start/admin-token-file.ts'
import { configureHeap } from '../start/heap.ts'
import { LOG_OPTION, processLogger } from '../start/log.ts'
import { toFlags, readFlags, refuseOptions } from '../start/option-values.ts'
import {
  readJoinToken,
  readSealKeyOption,
  readSecretFlags,
  SEAL_KEY_OPTION,
  warnOfReaders,
} from '../start/secret-files.ts'
import { restartIfRemovedEarlier } from '../start/rejoin.ts'
import { runUntilStopped } from '../start/run-until-stopped.ts'
import { CONFIG_OPTION } from '../parse/config-option.ts'
import { PLUGINS_OPTION } from '../parse/plugins-option.ts'

/** The headings in the help of `server start`. */
const START_SECTIONS = {
  Addresses: ['api', 'peer', 'advertise-api', 'advertise-peer', 'api-hosts'],
  Membership: [
    'join',
    'expect',
    'rejoin',
    'join-token',
    'dns-server',
    'remove-dead-after',
    'remove-dead-min',
    'forget-gateways-after',
  ],
  Access: [
    'auth',
    'insecure',
    'admin-token-file',
    'derive-admin-token',
    'open-metrics',
    'seal-key',
    'deny-targets',
  ],
  TLS: ['tls', 'api-cert', 'api-key', 'cert-lifetime'],
  Disk: ['heal-corrupt', 'disk-reserve', 'scrub-rate'],
  'Raft timing': ['tick', 'heartbeat', 'election'],
}

function defineStart(): Command {
  return defineCommand({
    usage: 'server start',
    summary: 'Run a control-plane node',
    examples: [
      ['raftway server start', 'A cluster of one, which others can join later'],
      [
        'raftway server start --name n1 --peer 10.0.0.1:7401 --join 10.0.0.1:7401,10.0.0.2:7401,10.0.0.3:7401 --expect 3',
        'The same line on three machines, each with its own name and address, forms a cluster of three',
      ],
      ['raftway server start --config server.yaml', 'Read the options from a file'],
    ],
    positionals: {},
    sections: START_SECTIONS,
    tuning:
      `learner rejoin api-hosts deny-targets open-metrics cert-lifetime dns-server remove-dead-after remove-dead-min
    forget-gateways-after leaderless-grace tick heartbeat election heal-corrupt disk-reserve scrub-rate analytics-size analytics-addresses
    analytics-omit analytics-countries analytics-password-file analytics-ca analytics-engine analytics-writers backup-every backup-keep
    mesh-domain mesh-certificate-lifetime secret-refresh derive-admin-token`.split(/\s+/),
    options: {
      ...CONFIG_OPTION,
      ...toFlags(nodeOptions()),
      ...PLUGINS_OPTION,
      ...ADMIN_TOKEN_OPTION,
      ...SEAL_KEY_OPTION,
      ...LOG_OPTION,
    },
    run: async (args, terminal) => {
      const secrets = await readSecretFlags(nodeOptions(), args)
      const given = readFlags(nodeOptions(), { ...args, ...secrets.values })
      const { dataDir, joinToken, apiKey } = given
      const logger = processLogger(args['log-level'], { node: given.name ?? nameOfHost() })
      const token = joinToken && (await readJoinToken(joinToken, dataDir ?? ''))
      const options = {
        ...given,
        joinToken: token,
        logger,
        sealKeys: await readSealKeyOption(args['seal-key'], terminal.env),
        ...adminTokenHandlers(args['admin-token-file'], terminal, logger),
        ...(args['derive-admin-token'] === true && derivedAdminToken(token)),
      }
      const sealKeyFile = args['seal-key'] ?? terminal.env['RAFTWAY_SEAL_KEY_FILE']
      await warnOfReaders([sealKeyFile, joinToken, apiKey, ...secrets.files], logger)
      const { containBackgroundErrors } = await import('#control-plane/main.ts')
      using stack = new DisposableStack()
      stack.defer(containBackgroundErrors())
      return await runUntilStopped(terminal, logger, async () => {
        let server = await startNode(options)
        configureHeap(() => server.announcePause())
        // Without certificate files to reload, SIGHUP keeps its default effect. `reload` never rejects.
        if (options.apiCert) terminal.onHangUp(() => void server.reload())
        if (!options.rejoin) return server
        return restartIfRemovedEarlier(server, async () => (server = await startNode(options)))
      })
    },
  })
}

async function startNode(options: ServerOptions): Promise<Server> {
  const { startServer } = await import('#control-plane/main.ts')
  const { logger } = options
  const server = await startServer(options).catch(refuseOptions(nodeOptions()))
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
  summary: 'Create a new cluster from one surviving node, after the majority is permanently lost',
  examples: [
    [
      'raftway server recover --force-new-cluster',
      'Explains what may be lost, and asks for confirmation; the node must be stopped',
    ],
  ],
  positionals: {},
  options: {
    'data-dir': {
      type: 'string',
      default: DATA_DIR_DEFAULT,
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
      throw new UsageError('--force-new-cluster is required: there is no other way to recover')
    }
    const { forceNewCluster } = await import('#control-plane/node/recovery/offline.ts')
    const { survivor, refounded } = await offline(() =>
      forceNewCluster({
        dataDir: args['data-dir'],
        revision: args['revision-floor'] ?? null,
        nowMs: Date.now(),
        logger: SILENT,
        confirm: async (found) => {
          terminal.log(explainRecovery(found))
          return args.yes || (await isTyped(terminal, CONFIRMATION))
        },
      }),
    )
    if (refounded === null) {
      terminal.log('not confirmed: nothing was changed')
      return EXIT.error
    }
    terminal.log(describeNextSteps(refounded, `revision ${survivor.revision}`))
    return printResult(
      args,
      terminal,
      { ...refounded, from: survivor },
      describeRecovery(survivor, refounded),
    )
  },
})

/** `raftway server …`: runs and recovers control-plane nodes. */
export async function loadServerCommands(): Promise<readonly Command[]> {
  await nodeOptions.load()
  return [defineStart(), RECOVER]
}

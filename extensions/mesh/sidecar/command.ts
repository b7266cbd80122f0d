import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import {
  loadStartOptions,
  runGateway,
  START_SECTIONS,
  START_TUNING,
} from '#cli/commands/gateway.ts'
import { isGatewayRunning } from '#cli/start/reload-socket.ts'
import { hasPredecessor } from '#cli/start/successor.ts'
import { hashPlace } from '#gateway/control/installation.ts'
import { gatewayOptions } from '#gateway/process/options.ts'
import { defineCommand, type Command } from '#shared/registry/command.ts'
import { EXIT, type ExitCode } from '#shared/registry/exit-codes.ts'
import { CommandFailure, UsageError } from '#cli/command/failures.ts'
import { GROUP_NAME } from '#shared/base/groups.ts'
import { Invalid, nameOfHost } from '#shared/process/options.ts'
import { LOG_OPTION } from '#cli/start/log.ts'
import { Application } from './application.ts'
import { choosePorts, savePorts } from './ports.ts'
import { checkFolder } from '#cli/command/local-paths.ts'

/** A sidecar's group is its service, and its definitions come from the nodes. */
const OMITTED = ['group', 'definitions', 'variables', 'env']

/** The options that have another default, or another meaning, than in `gateway start`. */
const OWN_OPTIONS = {
  app: {
    type: 'string',
    describe: 'port on loopback, or URL, of the application; omit it if it only makes calls',
  },
  outbound: {
    type: 'string',
    describe: "HOST:PORT on loopback for the application's calls; default a free port",
  },
  mesh: {
    type: 'string',
    describe: 'HOST:PORT for calls from other services; default a free port on all interfaces',
  },
  http: {
    type: 'string',
    default: 'off',
    describe: 'HOST:PORT for clients outside the mesh, for APIs without `callers`',
  },
  status: {
    type: 'string',
    describe: 'HOST:PORT of the status port; default a free port on loopback',
  },
  name: { type: 'string', describe: 'name of the gateway; default SERVICE-HOST-ID' },
  'data-dir': {
    type: 'string',
    describe: 'directory for its config and its certificate; default .raftway/sidecar-SERVICE-PORT',
  },
  workers: { type: 'number', default: 1, describe: 'worker threads' },
  'log-level': {
    type: 'string',
    choices: LOG_OPTION['log-level'].choices,
    describe: 'log messages from this level up; default info, or warn for a command without --app',
  },
} as const

const EXAMPLES: Command['examples'] = [
  [
    'raftway sidecar orders --app 3000 -- node server.js',
    'Run the application too, with PORT and HTTP_PROXY set',
  ],
  [
    'raftway sidecar orders --app 3000 --outbound 127.0.0.1:4140',
    'For an application that you start yourself, with HTTP_PROXY=http://127.0.0.1:4140',
  ],
  [
    'raftway sidecar reports -- curl -s http://orders/',
    'Run a job that only makes calls, and exit with its exit code',
  ],
  [
    'raftway sidecar orders --app 3001',
    'A second replica. An edge API reaches both with "upstream: {discover: {group: orders}}", if "callers" of orders lists the edge\'s group, such as default',
  ],
]

const SECTIONS = Object.fromEntries(
  Object.entries({
    ...START_SECTIONS,
    Options: [...START_SECTIONS.Options, 'outbound', 'mesh'],
  }).map(([heading, names]) => [heading, names.filter((name) => !OMITTED.includes(name))]),
)

const TUNING = [
  ...START_TUNING.filter((name) => name !== 'outbound-hosts'),
  ...'workers https listener-ports stream-ports trusted-proxies files redis access-log-format'.split(
    ' ',
  ),
]

/** `raftway sidecar`: `gateway start` with the defaults for one replica of a service. */
export async function loadSidecarCommands(): Promise<readonly Command[]> {
  const startOptions = await loadStartOptions()
  return [
    defineCommand({
      usage: 'sidecar <service> [-- command..]',
      section: 'Run',
      summary: 'Run a gateway beside one replica of a service, and optionally the application too',
      examples: EXAMPLES,
      positionals: {
        service: { describe: 'name of the service, which is its gateway group', required: true },
      },
      sections: SECTIONS,
      tuning: TUNING,
      options: {
        // They come first in the help.
        ...OWN_OPTIONS,
        // None of the omitted ones is required.
        ...(Object.fromEntries(
          Object.entries(startOptions).filter(([name]) => !OMITTED.includes(name)),
        ) as typeof startOptions),
        ...OWN_OPTIONS,
      },
      run: async (args, terminal) => {
        const { service, '--': command = [] } = args
        if (!GROUP_NAME.test(service))
          throw new UsageError(
            `a service name has 1 to 63 characters of a-z, 0-9, "." and "-": ${service}`,
          )
        if ((args.app ?? args.outbound ?? command[0]) === undefined)
          throw new UsageError(
            'specify the port of the application with --app PORT. If it only makes calls, put its command after --, or specify --outbound',
          )
        const app = args.app === undefined ? null : readApp(args.app)
        await using stack = new AsyncDisposableStack()
        const dataDir =
          args['data-dir'] ?? (await chooseDataDir(service, app?.host ?? args.outbound, stack))
        if (args['data-dir'] === undefined) await checkFolder(dataDir)
        if (!hasPredecessor() && (await isGatewayRunning(dataDir)))
          throw new CommandFailure(
            EXIT.conflict,
            `a sidecar is already running in ${dataDir}: give each replica its own --app port, and its own --data-dir if you set one`,
          )
        const ports = await choosePorts(dataDir)
        const given = {
          ...args,
          group: service,
          name: args.name ?? (await deriveName(service, dataDir)),
          'data-dir': dataDir,
          'log-level': args['log-level'] ?? (app === null && command.length > 0 ? 'warn' : 'info'),
          mesh: args.mesh ?? (app === null ? undefined : ports.mesh),
          outbound: args.outbound ?? ports.outbound,
          status: args.status ?? ports.status,
        }
        const application = command.length === 0 ? null : new Application(command, app, terminal)
        const code = await runGateway(given, terminal, {
          refusal: application === null ? undefined : 'it runs its application. Restart it instead',
          async extend(server, gateway, logger) {
            await savePorts(dataDir, gateway, logger)
            return (
              application?.attach(server, { gateway, logger, outbound: given.outbound }) ?? server
            )
          },
        })
        // Programs have more exit codes than our commands.
        return (application?.exitCode as ExitCode | undefined) ?? code
      },
    }),
  ]
}

function readApp(text: string): URL {
  const origin = gatewayOptions().app.parse(text)
  if (origin instanceof Invalid) throw new UsageError(`--app: ${origin.reason}`)
  return new URL(origin)
}

/** `address` tells this replica from others on the machine. A job has none, and many may run at once, so it keeps no data. */
async function chooseDataDir(
  service: string,
  address: string | undefined,
  stack: AsyncDisposableStack,
): Promise<string> {
  if (address !== undefined) {
    const place = address.replace(/^(127\.0\.0\.1)?:/, '').replaceAll(/[^\w.]+/g, '-')
    return join('.raftway', `sidecar-${service}-${place}`)
  }
  const temporary = await mkdtemp(join(tmpdir(), 'raftway-sidecar-'))
  stack.defer(() => rm(temporary, { recursive: true, force: true }))
  return temporary
}

/** The name stays while the machine and the data directory do. It starts with the service, so tokens can allow `SERVICE-*`. */
async function deriveName(service: string, dataDir: string): Promise<string> {
  const id = (await hashPlace(resolve(dataDir))).slice(0, 6)
  // The name of a pod often starts with its service.
  const host = nameOfHost()
  return `${host.startsWith(`${service}-`) ? '' : `${service}-`}${host}-${id}`
}

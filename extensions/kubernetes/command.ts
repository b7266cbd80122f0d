import { once } from 'node:events'
import { readFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import { BlockList, isIP } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { CONTROL_OPTION, withClient } from '#cli/client/client-options.ts'
import { LOG_OPTION, processLogger } from '#cli/start/log.ts'
import { runUntilStopped } from '#cli/start/run-until-stopped.ts'
import { backoffMs } from '#shared/base/backoff.ts'
import { defineCommand } from '#shared/registry/command.ts'
import { ApiProblem, UsageError } from '#cli/command/failures.ts'
import { describeError, describeFileError } from '#shared/base/errors.ts'
import { parseListenAddress } from '#shared/process/options.ts'

/** `raftway controller`. */
export const COMMANDS = [
  defineCommand({
    usage: 'controller',
    section: 'Run',
    summary: 'Run the Kubernetes controller for the Gateway API and Ingress',
    examples: [
      [
        'raftway controller --control http://127.0.0.1:7400 --kubeconfig ~/.kube/config',
        'Outside the cluster. The Helm chart runs it in a pod',
      ],
    ],
    positionals: {},
    options: {
      kubeconfig: {
        type: 'string',
        describe:
          'kubeconfig file, whose current context is used; default the service account of the pod',
      },
      namespace: {
        type: 'string',
        describe:
          'namespace for its Lease and for gateways; default that of the pod or the context',
      },
      'gateway-template': {
        type: 'string',
        describe:
          'YAML file with the Deployment and the Service for each Gateway; without it, you run the gateways',
      },
      'address-pool': {
        type: 'string',
        describe:
          'networks whose addresses Gateways may request, such as 203.0.113.0/28; default none',
      },
      status: { type: 'string', describe: 'HOST:PORT for /healthz and /readyz; default none' },
      ...CONTROL_OPTION,
      ...LOG_OPTION,
    },
    run: async (args, terminal) => {
      const logger = processLogger(args['log-level'], { controller: 'kubernetes' })
      const [{ KubernetesClient, readConnection }, { Controller }, { loadSchemas }] =
        await Promise.all([
          import('../discovery/kubernetes/client.ts'),
          import('./controller/controller.ts'),
          import('#shared/definitions/spec-schemas.ts'),
        ])
      await loadSchemas()
      const addressPool = readPool(args['address-pool'] ?? '')
      const template = await readTemplate(args['gateway-template'])
      const address = args.status === undefined ? undefined : parseListenAddress(args.status)
      if (address === null)
        throw new UsageError('--status must be HOST:PORT or :PORT, such as :8081')
      const connection = await readConnection(args.kubeconfig ?? null, terminal.env).catch(
        (error: unknown) => {
          throw new UsageError(describeError(error))
        },
      )
      const around = { env: terminal.env, log: (message: string) => logger.debug({}, message) }
      const run = () =>
        withClient(args, around, (control) =>
          runUntilStopped(terminal, logger, async () => {
            let isReady = (): boolean => false
            const server = createServer(({ url }, response) =>
              response
                .writeHead(
                  url === '/healthz' ? 200 : url !== '/readyz' ? 404 : isReady() ? 200 : 503,
                )
                .end(),
            )
            if (address !== undefined) await once(server.listen(address), 'listening')
            const client = new KubernetesClient(connection)
            const controller = new Controller({
              client,
              control,
              namespace: args.namespace ?? client.namespace,
              template,
              addressPool,
              logger,
            })
            isReady = () => controller.isReady
            return {
              async stop() {
                server.close().closeAllConnections()
                await controller.stop()
                await client.close()
              },
            }
          }),
        )
      // Nodes and controller are installed together, and Kubernetes restarts a failed pod ever more slowly.
      for (let failures = 0; ; failures++) {
        try {
          return await run()
        } catch (error) {
          if (!(error instanceof ApiProblem) || error.code !== 'UNREACHABLE') throw error
          logger.warn({ reason: describeError(error) }, 'the nodes cannot be reached; retrying')
          await sleep(backoffMs(failures, 100, 5_000))
        }
      }
    },
  }),
]

function readPool(text: string): BlockList {
  const pool = new BlockList()
  for (const network of text.split(',').filter((each) => each !== '')) {
    const [address = '', bits = isIP(address) === 6 ? '128' : '32'] = network.split('/')
    try {
      pool.addSubnet(address, Number(bits), isIP(address) === 6 ? 'ipv6' : 'ipv4')
    } catch {
      throw new UsageError(
        `--address-pool must list networks such as 203.0.113.0/28, not "${network}"`,
      )
    }
  }
  return pool
}

async function readTemplate(file: string | undefined): Promise<string | null> {
  if (file === undefined) return null
  const text = await readFile(file, 'utf8').catch((error: unknown) => {
    throw new UsageError(`cannot read --gateway-template ${file}: ${describeFileError(error)}`)
  })
  if (text.includes('__NAME__') && text.includes('__GROUP__')) return text
  throw new UsageError(
    `--gateway-template ${file} must contain __NAME__ and __GROUP__, or all Gateways would share their pods`,
  )
}

import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { connect } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { defineCommand, type Terminal } from '#shared/registry/command.ts'
import { commandPrefix } from '../dev/words.ts'
import { printJson, OUTPUT_OPTION } from '../command/output.ts'
import { planProxy, effectivePort, type ProxyPlan } from '../proxy/definition.ts'
import { colours } from '../command/colour.ts'
import { LOG_OPTION, processLogger } from '../start/log.ts'
import { hostPortText } from '#shared/process/options.ts'
import { runUntilStopped } from '../start/run-until-stopped.ts'

/** How long the command tries to connect to the target before it prints what it found. */
const PROBE_MS_MAX = 1_000

/** `raftway proxy`: one gateway for one target, without files and without a cluster. */
export const PROXY_COMMANDS = [
  defineCommand({
    usage: 'proxy <port> <target>',
    summary: 'Proxy requests to a target, without a cluster',
    examples: [
      ['raftway proxy 8080 http://localhost:3000', 'Serve it on port 8080 of this machine'],
      ['raftway proxy 0.0.0.0:8080 https://api.example.com', 'Let other machines connect too'],
    ],
    positionals: {
      port: { describe: 'port on loopback, or HOST:PORT', required: true },
      target: { describe: 'URL to forward requests to', required: true },
    },
    options: { ...OUTPUT_OPTION, 'log-level': { ...LOG_OPTION['log-level'], default: 'warn' } },
    run: async (args, terminal) => {
      const plan = planProxy(args.port, args.target)
      const { definitionYaml } = await import('#shared/definitions/definition-yaml.ts')
      const yaml = definitionYaml(plan.definition)
      const dataDir = await mkdtemp(join(tmpdir(), 'raftway-proxy-'))
      const definitionSource = join(dataDir, 'proxy.yaml')
      const logger = processLogger(args['log-level'], {})
      try {
        await writeFile(definitionSource, yaml)
        return await runUntilStopped(terminal, logger, async () => {
          const { startGateway } = await import('#gateway/main.ts')
          const http = hostPortText(plan.listen)
          const options = { http, status: '127.0.0.1:0', dataDir, definitionSource }
          const gateway = await startGateway(
            { name: 'proxy', workers: 1, controlUrls: [], ...options },
            logger,
          )
          const port = gateway.httpPort
          if (args.output === 'json')
            printJson(terminal, { url: formatLocalUrl(plan, port), target: plan.target.href })
          else await introduce({ ...plan, listen: { ...plan.listen, port } }, yaml, terminal)
          return gateway
        })
      } finally {
        await rm(dataDir, { recursive: true, force: true })
      }
    },
  }),
]

/** Prints where to connect, whether the target is reachable, and the next steps. */
async function introduce(plan: ProxyPlan, yaml: string, terminal: Terminal): Promise<void> {
  const { target, listen } = plan
  const { bold } = colours(terminal)
  terminal.out(
    `${bold(formatLocalUrl(plan, listen.port))} serves ${target.href}. Ctrl-C stops it.\n`,
  )
  if (!(await acceptsConnections(target)))
    terminal.log(
      `${target.host} is not accepting connections yet. Until it does, requests get 502.`,
    )
  const command = `${commandPrefix(terminal)} gateway start --definitions api.yaml --http ${hostPortText(listen)}`
  terminal.out(`\nTo add keys, limits and more, save this as api.yaml:\n\n${yaml}\n`)
  terminal.out(`Then run: ${command}\n`)
}

function formatLocalUrl({ listen }: ProxyPlan, port: number): string {
  // Clients cannot connect to the wildcard address.
  const host = { '0.0.0.0': '127.0.0.1', '::': '::1' }[listen.host] ?? listen.host
  return `http://${hostPortText({ host, port })}/`
}

function acceptsConnections(target: URL): Promise<boolean> {
  const host = target.hostname.replace(/^\[|\]$/g, '')
  const socket = connect({ host, port: effectivePort(target), timeout: PROBE_MS_MAX })
  return new Promise((resolve) => {
    socket.once('connect', () => resolve(true))
    socket.once('timeout', () => resolve(false))
    socket.once('error', () => resolve(false))
  }).finally(() => socket.destroy()) as Promise<boolean>
}

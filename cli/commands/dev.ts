import { resolve } from 'node:path'
import { defineCommand } from '#shared/registry/command.ts'
import { checkOwnership, lockDataDirectory } from '../dev/data-directory.ts'
import { makePlan } from '../dev/plan.ts'
import { markFiles, watchPlugins } from '../dev/plugin-watcher.ts'
import { DevSession } from '../dev/session.ts'
import { pathFrom } from '../dev/words.ts'
import { consoleUrl, renderSummary, suggestCommands } from '../dev/summary.ts'
import { EXIT } from '#shared/registry/exit-codes.ts'
import { counted, printJson, OUTPUT_OPTION } from '../command/output.ts'
import { PLUGINS_OPTION } from '../parse/plugins-option.ts'

/** `raftway dev`: runs a whole local cluster. */
export const DEV_COMMANDS = [
  defineCommand({
    usage: 'dev',
    summary: 'Run a whole local cluster: nodes, a gateway and a sample target, on loopback',
    examples: [
      ['raftway dev', 'Three nodes and a gateway; resumes with the data of the last run'],
      ['raftway dev --demo', 'With sample APIs, consumers and a trickle of traffic'],
      ['raftway dev --plugins plugins', 'With your own plugins, which reload when you save them'],
      ['raftway dev --nodes 1 --reset', 'One node, with empty data'],
      ['raftway dev --ports auto', 'On free ports, if the default ports are in use'],
    ],
    positionals: {},
    options: {
      nodes: {
        type: 'number',
        describe: 'control-plane nodes; default 3, or as many as in the last run',
      },
      gateways: { type: 'number', describe: 'gateways; default 1, or as many as in the last run' },
      'data-dir': {
        type: 'string',
        default: '.raftway',
        describe: 'directory for all data',
      },
      ...PLUGINS_OPTION,
      files: {
        type: 'list',
        describe: 'NAME=DIR: a folder that routes may serve; may be repeated',
      },
      demo: {
        type: 'boolean',
        describe:
          'add sample APIs, consumers, services and a day of history, and send requests to them',
      },
      reset: { type: 'boolean', describe: 'delete the data of the last run' },
      ports: {
        type: 'string',
        choices: ['default', 'auto'],
        describe:
          'default: nodes 7400, 7410 …, gateways 8080, 8090 … (https 8443, 8453 …), target 9000; auto: free ones from 11000 to 19999. Later runs keep the ports',
      },
      ...OUTPUT_OPTION,
    },
    run: async (args, terminal) => {
      const stop = terminal.captureStop()
      const dataDir = pathFrom(terminal.cwd, resolve(terminal.cwd, args['data-dir']))
      const reset = args.reset === true
      if (reset) await checkOwnership(dataDir)
      await using _lock = await lockDataDirectory(dataDir)
      const plan = await makePlan({
        dataDir,
        nodes: args.nodes ?? null,
        gateways: args.gateways ?? null,
        ports: args.ports ?? null,
        reset,
      })
      const session = new DevSession(plan, dataDir, { terminal, stop, files: args.files ?? [] })
      const plugins = args.plugins ? resolve(terminal.cwd, args.plugins) : null
      const marks = plugins === null ? '' : await markFiles(plugins)
      try {
        const parts = `${counted(plan.nodes.length, 'node')} and ${counted(plan.gateways.length, 'gateway')}`
        const state = await terminal.progress.during(
          () => `starting ${parts}: waiting until ${session.waitingFor}`,
          () => session.start({ isDemo: args.demo === true }),
          'now',
        )
        if (args.output === 'text') {
          terminal.out(renderSummary(state, terminal))
        } else {
          const pids = state.children.map(({ name, pid }) => ({ name, pid }))
          const commands = suggestCommands(state, terminal)
          const { leader } = state
          printJson(terminal, {
            ...plan,
            leader,
            console: consoleUrl(plan),
            dataDir,
            pids,
            commands,
          })
        }
        if (plugins !== null) {
          const log = (text: string): void => terminal.log(text)
          await watchPlugins(plugins, { marks, restart: () => session.restart(), log, stop })
        }
        if (!stop.aborted) {
          await new Promise<void>((done) => {
            stop.addEventListener('abort', () => done(), { once: true })
          })
        }
        return EXIT.ok
      } finally {
        if (stop.aborted) terminal.log('stopping …')
        await session.close()
      }
    },
  }),
]

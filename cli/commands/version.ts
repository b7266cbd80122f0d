import { NODE } from '#shared/api/cluster.ts'
import { VERSION } from '#shared/base/version.ts'
import { CONTROL_OPTION, withClient } from '../client/client-options.ts'
import { defineCommand } from '#shared/registry/command.ts'
import { EXIT } from '#shared/registry/exit-codes.ts'
import { ApiProblem } from '../command/failures.ts'
import { printJson, OUTPUT_OPTION } from '../command/output.ts'

/** `raftway version`: prints the version of this command, and of the node that it reaches. */
export const VERSION_COMMANDS = [
  defineCommand({
    usage: 'version',
    summary: 'Print the version of this command and of the node it reaches',
    examples: [['raftway version -o json', 'For a bug report']],
    positionals: {},
    options: { ...CONTROL_OPTION, ...OUTPUT_OPTION },
    run: async (args, terminal) => {
      const node = await withClient(args, { env: terminal.env, log: () => {} }, async (client) => {
        try {
          const health = await client.call(NODE.getHealth)
          return { url: client.url, version: health.version ?? null }
        } catch (error) {
          if (!(error instanceof ApiProblem)) throw error
          if (args.output === 'text') terminal.log(`no node responds at ${client.cluster}`)
          return null
        }
      })
      const client = { version: VERSION, node: process.version, platform: process.platform }
      if (args.output === 'json') {
        printJson(terminal, { client, server: node })
        return EXIT.ok
      }
      terminal.out(`raftway ${VERSION} (Node ${process.versions.node}, ${process.platform})\n`)
      if (node !== null)
        terminal.out(`node ${node.version ?? 'of unknown version'} at ${node.url}\n`)
      return EXIT.ok
    },
  }),
]

import { CONFIG } from '#shared/api/config.ts'
import { CONTROL_OPTION, callOnce } from '../client/client-options.ts'
import { defineCommand } from '#shared/registry/command.ts'
import { EXIT } from '#shared/registry/exit-codes.ts'
import { printJson, OUTPUT_OPTION } from '../command/output.ts'

/** `raftway cluster rotate seal-key`. */
export const ROTATE_SEAL_KEY = defineCommand({
  usage: 'cluster rotate seal-key',
  summary: 'Re-encrypt all secrets with the first key of --seal-key',
  examples: [
    [
      'raftway cluster rotate seal-key',
      'After restarting every node with the new key listed before the old one',
    ],
  ],
  positionals: {},
  options: {
    'dry-run': { type: 'boolean', describe: 'only list the secrets that would be re-encrypted' },
    ...CONTROL_OPTION,
    ...OUTPUT_OPTION,
  },
  run: async (args, terminal) => {
    const isDry = args['dry-run'] === true
    const response = await callOnce(args, terminal, CONFIG.reseal, {
      query: { dryRun: isDry },
      body: {},
    })
    const count = response.results.length
    if (args.output === 'json') printJson(terminal, response)
    else if (count === 0)
      terminal.out(`nothing to do: all secrets are sealed with key ${response.keyId}\n`)
    else {
      const done = isDry ? 'would be resealed' : `resealed, revision ${response.revision}`
      terminal.out(`${count} with key ${response.keyId} ${done}\n`)
    }
    return EXIT.ok
  },
})

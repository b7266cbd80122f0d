import { CONTROL_OPTION, callOnce } from '#cli/client/client-options.ts'
import { defineCommand } from '#shared/registry/command.ts'
import { EXIT } from '#shared/registry/exit-codes.ts'
import { OUTPUT_OPTION, printJson } from '#cli/command/output.ts'
import { ACME } from './contracts.ts'

/** `raftway cluster rotate certificate`. */
export const COMMANDS = [
  defineCommand({
    usage: 'cluster rotate certificate <name>',
    summary: 'Order a new certificate and key now, or retry a failed order',
    examples: [
      [
        'raftway cluster rotate certificate shop',
        'After you have corrected a DNS record, or if the key has leaked',
      ],
    ],
    positionals: {
      name: { describe: 'a Certificate with `acme`', required: true, completes: 'Certificate' },
    },
    options: { ...CONTROL_OPTION, ...OUTPUT_OPTION },
    run: async (args, terminal) => {
      const done = await callOnce(args, terminal, ACME.renewCertificate, {
        params: { name: args.name },
      })
      if (args.output === 'json') printJson(terminal, done)
      else terminal.log(`renewal requested; follow it with: raftway get certificates ${args.name}`)
      return EXIT.ok
    },
  }),
]

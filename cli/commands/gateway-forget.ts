import { GATEWAYS } from '#shared/api/gateways.ts'
import { defineCommand } from '#shared/registry/command.ts'
import { OUTPUT_OPTION, printResult } from '../command/output.ts'
import { callOnce, CONTROL_OPTION } from '../client/client-options.ts'

/** `raftway gateway forget`. */
export const FORGET = defineCommand({
  usage: 'gateway forget <name>',
  summary: 'Remove a lost gateway from the list, and free its name for other tokens',
  examples: [['raftway gateway forget gw3', 'After its machine was lost without a clean shutdown']],
  positionals: { name: { describe: 'the gateway', required: true } },
  options: { ...CONTROL_OPTION, ...OUTPUT_OPTION },
  run: async (args, terminal) => {
    const response = await callOnce(args, terminal, GATEWAYS.forgetGateway, {
      params: { name: args.name },
    })
    return printResult(args, terminal, response, `${args.name} forgotten\n`)
  },
})

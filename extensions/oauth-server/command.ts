import { CONTROL_OPTION, callOnce } from '#cli/client-options.ts'
import { defineCommand } from '#shared/command/command.ts'
import { EXIT } from '#shared/command/exit-codes.ts'
import { OUTPUT_OPTION, printJson } from '#shared/command/output.ts'
import { OAUTH_SERVER } from './contracts.ts'

/** `raftway issuer rotate`. */
export const COMMANDS = [
  defineCommand({
    usage: 'issuer rotate <api>',
    group: 'Change the keys that sign access tokens',
    section: 'Definitions',
    summary: 'Change the signing key of an API with oauth-server now',
    examples: [
      ['raftway issuer rotate auth', 'Tokens of the old key stay valid'],
      ['raftway issuer rotate auth --revoke', 'After a leak: all tokens end at once'],
    ],
    positionals: { api: { describe: 'an API with `oauth-server`', required: true } },
    options: {
      revoke: {
        type: 'boolean',
        describe: 'drop all keys, so that every client needs a new token',
      },
      ...CONTROL_OPTION,
      ...OUTPUT_OPTION,
    },
    run: async (args, terminal) => {
      const revoke = args.revoke === true
      const done = await callOnce(args, terminal, OAUTH_SERVER.rotateIssuerKeys, {
        params: { name: args.api },
        body: { revoke },
      })
      if (args.output === 'json') printJson(terminal, done)
      else
        terminal.log(`signing keys ${revoke ? 'revoked' : 'rotated'} at revision ${done.revision}`)
      return EXIT.ok
    },
  }),
]

import { reportWrite, WRITE_OPTIONS, writeOnce } from '#cli/propagation.ts'
import { defineCommand } from '#shared/registry/command.ts'
import { OAUTH_SERVER } from './contracts.ts'

/** `raftway cluster rotate issuer`. */
export const COMMANDS = [
  defineCommand({
    usage: 'cluster rotate issuer <api>',
    summary: 'Change the signing key of an API with oauth-server now',
    examples: [
      ['raftway cluster rotate issuer auth', 'Tokens of the old key stay valid'],
      ['raftway cluster rotate issuer auth --revoke', 'After a leak: all tokens end at once'],
    ],
    positionals: { api: { describe: 'an API with `oauth-server`', required: true } },
    options: {
      revoke: {
        type: 'boolean',
        describe: 'drop all keys, so that every client needs a new token',
      },
      ...WRITE_OPTIONS,
    },
    run: async (args, terminal) => {
      const revoke = args.revoke === true
      const done = await writeOnce(args, terminal, OAUTH_SERVER.rotateIssuerKeys, {
        params: { name: args.api },
        body: { revoke },
      })
      const line = `signing keys of ${args.api} ${revoke ? 'revoked' : 'rotated'}`
      return reportWrite(args, terminal, done, line)
    },
  }),
]

import { defineCommand } from '#shared/registry/command.ts'
import { UsageError } from '#cli/command/failures.ts'
import { printJson } from '#cli/command/output.ts'
import { reportPropagation, writeOnce, WRITE_OPTIONS } from '#cli/propagation.ts'
import { CACHE } from './contracts.ts'

/** `raftway cache purge`. */
export const CACHE_COMMANDS = [
  defineCommand({
    usage: 'cache purge',
    group: 'Manage the HTTP caches of gateways',
    section: 'Changes',
    summary: 'Purge cached responses on all gateways',
    examples: [
      [
        'raftway cache purge --api shop --wait',
        'All responses of one API; waits until they are purged',
      ],
      ['raftway cache purge --prefix /products/', 'URLs with this prefix, as clients request them'],
      ['raftway cache purge --tag product-7', 'Responses whose Cache-Tag header has this tag'],
    ],
    positionals: {},
    options: {
      api: { type: 'string', describe: 'only responses of this API', isFlagOnly: true },
      prefix: {
        type: 'string',
        describe: 'only URLs with this prefix: /products/, or https://shop.example/products/',
      },
      tag: { type: 'string', describe: 'only responses with this tag in their Cache-Tag header' },
      all: { type: 'boolean', describe: 'everything; required if no filter is given' },
      ...WRITE_OPTIONS,
    },
    run: async (args, terminal) => {
      const { api, prefix, tag } = args
      const isNamed = [api, prefix, tag].some((each) => each !== undefined)
      if (isNamed === (args.all === true)) {
        throw new UsageError('specify what to purge: --api, --prefix and --tag, or --all')
      }
      const done = await writeOnce(args, terminal, CACHE.purgeCache, {
        body: { api, prefix, tag },
      })
      if (args.output === 'json') printJson(terminal, done)
      else terminal.log(`purged at revision ${done.revision}`)
      return reportPropagation(done.rollout, terminal)
    },
  }),
]

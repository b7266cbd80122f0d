import { CONFIG } from '../../shared/api/config.ts'
import { CONTROL_OPTION } from '../client-options.ts'
import { defineCommand } from '../../shared/command/command.ts'
import { UsageError } from '../../shared/command/failures.ts'
import { printJson, OUTPUT_OPTION } from '../../shared/command/output.ts'
import { reportRollout, WAIT_OPTIONS, writeOnce } from '../rollout.ts'

/** `raftway cache purge`. */
export const CACHE_COMMANDS = [
  defineCommand({
    usage: 'cache purge',
    summary: 'Drop stored responses from the HTTP caches of all gateways',
    examples: [
      [
        'raftway cache purge --api shop --wait',
        'All responses of one Api; returns when they are gone',
      ],
      ['raftway cache purge --prefix /products/', 'URLs that begin so, as clients call them'],
      ['raftway cache purge --tag product-7', 'Responses whose Cache-Tag header has this tag'],
    ],
    positionals: {},
    options: {
      api: { type: 'string', describe: 'only responses of this Api' },
      prefix: {
        type: 'string',
        describe: 'only URLs that begin so: /products/, or https://shop.example/products/',
      },
      tag: { type: 'string', describe: 'only responses with this tag in their Cache-Tag header' },
      all: { type: 'boolean', describe: 'everything; needed if no other option says what' },
      ...WAIT_OPTIONS,
      ...CONTROL_OPTION,
      ...OUTPUT_OPTION,
    },
    run: async (args, terminal) => {
      const { api, prefix, tag } = args
      const isNamed = [api, prefix, tag].some((each) => each !== undefined)
      if (isNamed === (args.all === true)) {
        throw new UsageError('say what to purge: --api, --prefix and --tag, or --all')
      }
      const done = await writeOnce(args, terminal, CONFIG.purgeCache, {
        body: { api, prefix, tag },
      })
      if (args.output === 'json') printJson(terminal, done)
      else terminal.say(`purged at revision ${done.revision}`)
      return reportRollout(done.rollout, terminal)
    },
  }),
]

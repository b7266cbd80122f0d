// Maintenance windows. While a definition of the kind Maintenance lasts, gateways respond to its API with 503.
import {
  defineCall,
  defineClientCommand,
  defineExtension,
  EXIT,
  type Config,
} from 'raftway/extension'
import { definePlugin, withRetryAfter } from 'raftway/plugin'
import { z } from 'zod'

const windowSchema = z.strictObject({
  api: z.string().describe('The API that is unavailable.'),
  until: z.iso.datetime().describe('When it is available again.'),
})

type Window = z.infer<typeof windowSchema>

declare module 'raftway/extension' {
  interface Specs {
    Maintenance: Window
  }
  interface Services {
    /** In workers: the milliseconds until an API is available again. 0: it is available. */
    downtime: (api: string) => number
  }
}

/** The windows by name. Each node, supervisor and worker has its own copy of this module. */
const windows = new Map<string, Window>()

function followWindows(config: Config): void {
  config.watch(['Maintenance'], ({ puts, deletes }) => {
    for (const { name } of deletes) windows.delete(name)
    for (const { name, spec } of puts) windows.set(name, spec)
  })
}

function remainingMs(api: string): number {
  const own = [...windows.values()].filter((each) => each.api === api)
  return Math.max(0, ...own.map(({ until }) => Date.parse(until) - Date.now()))
}

const plugin = definePlugin({
  name: 'maintenance',
  errors: { IN_MAINTENANCE: { status: 503, message: 'the API is down for maintenance' } },
  setup: (_options, { api, findService, refuse }) => {
    const downtime = findService('downtime')
    return {
      request: () => {
        const ms = downtime?.(api) ?? 0
        return ms === 0 ? undefined : withRetryAfter(refuse('IN_MAINTENANCE'), ms)
      },
    }
  },
})

const listDowntime = defineCall(
  {
    id: 'listDowntime',
    route: 'GET /v1/downtime',
    summary: 'List the maintenance windows that have not ended',
    need: { right: 'read', kind: 'Maintenance' },
    response: z.strictObject({ items: z.array(windowSchema) }),
    isScoped: true,
  },
  ({ maySee }) => ({
    items: [...windows]
      .filter(([name, { until }]) => maySee('Maintenance', name) && Date.parse(until) > Date.now())
      .map(([, window]) => window),
  }),
)

export default defineExtension({
  name: 'maintenance',
  kinds: {
    Maintenance: {
      plural: 'maintenances',
      summary: 'A time during which an API is unavailable.',
      schema: async () => windowSchema,
      belongsToApi: true,
      groups: () => ['*'],
    },
  },
  plugins: [plugin],
  node: async () => ({ calls: [listDowntime], start: ({ config }) => followWindows(config) }),
  supervisor: () => ({
    start({ config, logger }) {
      config.watch(['Maintenance'], ({ puts }) => {
        for (const { spec } of puts) logger.info(spec, 'an API is down for maintenance')
      })
    },
  }),
  worker: () => ({
    start({ config, services }) {
      followWindows(config)
      services.provide('downtime', remainingMs)
    },
  }),
  commands: {
    downtime: async () => [
      await defineClientCommand({
        usage: 'downtime',
        summary: 'List the APIs that are down for maintenance',
        examples: [['raftway downtime', 'Each API, and when it is available again']],
        positionals: {},
        options: {},
        async run(_args, terminal, client) {
          const { items } = await client.call(listDowntime.contract)
          for (const { api, until } of items) terminal.out(`${api} until ${until}\n`)
          return EXIT.ok
        },
      }),
    ],
  },
})

import { definePlugin, type RequestContext } from 'raftway/plugin'

/** Holds a request in the phase that its header `X-Wait` specifies, until `url` with the request's query has responded. */
export default definePlugin({
  name: 'test-wait',
  load: { options: async () => ({ schema: (await import('../plugin-options.ts')).SCHEMAS.wait }) },
  setup({ url }) {
    const waitIn =
      (phase: string) =>
      ({ exchange }: RequestContext) =>
        exchange.header('x-wait') === phase
          ? fetch(`${url}?${exchange.query}`).then(async (gate) => void (await gate.text()))
          : undefined
    return {
      request: waitIn('request'),
      respond: waitIn('respond'),
      credential: (context) =>
        waitIn('credential')(context)?.then(() => ({ sign: (request) => request })) ?? null,
    }
  },
})

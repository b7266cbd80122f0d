import { compileValue, UNUSABLE_SECRET } from 'raftway/content'
import { secretsIn } from 'raftway/define'
import { definePlugin, errorReply, type HttpHeaders, type RequestContext } from 'raftway/plugin'

/** Sets and adds headers, whose values are templates. A route inherits `request` or `response` if it has none of its own. */
export default definePlugin({
  name: 'test-headers',
  stage: 'processing',
  refuses: false,
  appliesWithoutRoute: true,
  load: {
    options: async () => ({ schema: (await import('../plugin-options.ts')).SCHEMAS.headers }),
  },
  definition: {
    merge: (inherited, own) => ({ ...inherited, ...own }),
    references: ({ request }) => ({
      secrets: Object.entries(request?.set ?? {}).flatMap(([name, text]) =>
        secretsIn(text).map((secret) => ({
          path: `request.set.${name}`,
          secret,
          sentTo: 'targets' as const,
        })),
      ),
    }),
  },
  setup({ request, response }, host) {
    /** Returns false if a Secret is unusable. */
    function edit(headers: HttpHeaders, edits: typeof request, context: RequestContext): boolean {
      for (const [name, template] of Object.entries({ ...edits?.set, ...edits?.add })) {
        const value = compileValue(template, host, 'headers')(context)
        if (value === UNUSABLE_SECRET) return false
        if (edits?.set?.[name] !== undefined) headers.delete(name)
        if (value !== null) headers.append(name, value)
      }
      return true
    }
    return {
      requestHead: (context) =>
        edit(context.request.headers, request, context)
          ? undefined
          : errorReply('PLUGIN_UNUSABLE.secret'),
      response: (context) => void edit(context.response.headers, response, context),
    }
  },
})

import { describeError } from '../../../shared/errors.ts'
import type { Check } from '../context.ts'
import { errorReply, type Reply } from '../reply.ts'
import { isWhole, type BodyFilter } from './body-filter.ts'
import type { CompiledPlugin, PluginServices } from './plugin.ts'

const FAILED = errorReply('INTERNAL.check')

/**
 * Wraps an operator's own plugin, so that an exception fails one request and not the worker. The exception is logged. The client
 * gets 500 INTERNAL, or a closed connection if the response has started.
 */
export function guarded(
  name: string,
  plugin: CompiledPlugin,
  { warn }: Pick<PluginServices, 'warn'>,
): CompiledPlugin {
  const failed = (error: unknown): Reply => {
    warn({ plugin: name, reason: describeError(error) }, 'a plugin threw an error')
    return FAILED
  }
  const attempt = <T>(run: () => T): T | Reply => {
    try {
      return run()
    } catch (error) {
      return failed(error)
    }
  }
  const { request, requestHead, requestBody, respond, responseHead, responseBody, done } = plugin
  const checked = (check: Check): Check => {
    return (context) => {
      const result = attempt(() => check(context))
      return result instanceof Promise ? result.catch(failed) : result
    }
  }
  const filtered = (filterOf: NonNullable<typeof requestBody>): typeof filterOf => {
    return (context) => {
      const filter = attempt(() => filterOf(context))
      if (filter === FAILED) return { data: () => FAILED, end: () => FAILED }
      return filter === null ? null : guardedFilter(filter as BodyFilter, attempt, failed)
    }
  }
  return {
    ...plugin,
    ...(request !== undefined && { request: checked(request) }),
    ...(respond !== undefined && { respond: checked(respond) }),
    ...(requestHead !== undefined && {
      requestHead: (head, context) => attempt(() => requestHead(head, context)),
    }),
    ...(requestBody !== undefined && { requestBody: filtered(requestBody) }),
    ...(responseHead !== undefined && {
      responseHead: (status, head, context) => {
        // The plugin may have to remove a header, so the response must not reach the client.
        if (attempt(() => responseHead(status, head, context)) !== FAILED) return
        context.code = FAILED.code
        context.exchange.abort()
      },
    }),
    ...(responseBody !== undefined && { responseBody: filtered(responseBody) }),
    ...(done !== undefined && { done: (context) => void attempt(() => done(context)) }),
  }
}

function guardedFilter(
  filter: BodyFilter,
  attempt: <T>(run: () => T) => T | Reply,
  failed: (error: unknown) => Reply,
): BodyFilter {
  if (isWhole(filter)) {
    return { ...filter, whole: async (body) => Promise.try(filter.whole, body).catch(failed) }
  }
  return {
    ...filter,
    data: (bytes, from, to, pass) => attempt(() => filter.data(bytes, from, to, pass)),
    end: (pass) => attempt(() => filter.end?.(pass)),
  }
}

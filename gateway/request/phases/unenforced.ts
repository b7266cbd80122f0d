import { BODY_TOO_LARGE, type Reply } from '../../http/reply.ts'
import type { Check, RequestContext } from '../context.ts'
import { isWhole, type BodyFilter, type StreamedBody, type WholeBody } from './body-filter.ts'
import type { CompiledPlugin } from './plugin.ts'
import { isSkippedStep } from '../scheduling/scheduler.ts'

/**
 * Implements `enforce: false`. The checks of the plugin run, but a refusal only sets the record field `wouldRefuse`. Phases that could
 * change a message are omitted. `enforced` is the part of the plugin that still refuses requests, and it runs first.
 */
export function unenforced(plugin: CompiledPlugin, enforced: CompiledPlugin): CompiledPlugin {
  // Without its authenticator, a route would be open.
  if (plugin.authenticator !== undefined) return plugin
  const { request, beforeLimits, around, requestBody, respond, done } = plugin
  return {
    ...enforced,
    ...(request && { request: observed(request, enforced.request ?? null) }),
    ...(beforeLimits && { beforeLimits: observed(beforeLimits, enforced.beforeLimits ?? null) }),
    ...(around && {
      around: {
        plugin: around.plugin,
        // The wrapped check belongs to another plugin, so its refusals stand.
        check: (inner) => observed(around.check(null), enforced.around?.check(inner) ?? inner),
      },
    }),
    ...(requestBody && { requestBody: (context) => observedBody(context, requestBody) }),
    ...(respond && { respond: observed(respond, enforced.respond ?? null) }),
    ...(done && { done }),
  }
}

/** Runs `check` on the requests that `first` allows. */
function observed(check: Check, first: Check | null): Check {
  const observe: Check = (context) => {
    if (hasRefusal(context)) return undefined
    const { internal } = context
    const { responseLines: lines, responseDropped: dropped } = internal
    const pass = (reply: Reply | undefined): undefined => {
      // Clients must not slow down for a limit that does not apply.
      internal.responseLines = lines
      internal.responseDropped = dropped
      note(context, reply)
    }
    const result = check(context)
    return result instanceof Promise ? result.then(pass) : pass(result)
  }
  if (first === null) return observe
  return (context) => {
    const result = first(context)
    if (!(result instanceof Promise)) return result ?? observe(context)
    return result.then((reply) => (context.isOver ? reply : (reply ?? observe(context))))
  }
}

/** Returns a filter that passes the body on unchanged, whatever the plugin's filter does with it. */
function observedBody(
  context: RequestContext,
  filterOf: NonNullable<CompiledPlugin['requestBody']>,
): BodyFilter | null {
  const filter = hasRefusal(context) ? null : filterOf(context)
  if (filter === null) return null
  if (!isWhole(filter)) return observedStream(context, filter)
  const { bodyLength, expectsContinue } = context.internal.exchange
  if ((bodyLength ?? 0) > filter.bytesMax) {
    note(context, filter.tooLarge ?? BODY_TOO_LARGE)
    return null
  }
  // A body of unknown length may be too large to hold back. With `Expect`, the target decides whether it is sent.
  if (bodyLength === null || expectsContinue)
    return observedStream(context, copier(context, filter))
  // Read first, so that the body is checked even if the response does not wait for it.
  return {
    bytesMax: Infinity,
    whole: (body) => runUnenforced(context, filter, body).then(() => body),
  }
}

const DISCARD = (): boolean => true

function observedStream(context: RequestContext, filter: StreamedBody): StreamedBody {
  return {
    keepsLength: true,
    data(bytes, from, to, pass) {
      const result = hasRefusal(context) || filter.data(bytes, from, to, DISCARD)
      if (typeof result !== 'boolean') note(context, result)
      return pass(bytes, from, to)
    },
    end() {
      if (!hasRefusal(context)) note(context, filter.end?.(DISCARD))
      return undefined
    },
  }
}

/** Collects a copy of a streamed body, and checks it at the end. Only the access record waits for the result. */
function copier(context: RequestContext, filter: WholeBody): StreamedBody {
  const pieces: Buffer[] = []
  let count = 0
  return {
    data(bytes, from, to) {
      count += to - from
      if (count > filter.bytesMax) {
        pieces.length = 0
        return filter.tooLarge ?? BODY_TOO_LARGE
      }
      pieces.push(Buffer.from(bytes.subarray(from, to)))
      return true
    },
    end() {
      const { internal } = context
      const checking = runUnenforced(context, filter, Buffer.concat(pieces.splice(0)))
      internal.pendingChecks = Promise.all([internal.pendingChecks, checking])
      return undefined
    },
  }
}

/** Never rejects, because the filter is guarded. */
async function runUnenforced(
  context: RequestContext,
  filter: WholeBody,
  body: Buffer,
): Promise<void> {
  const result = hasRefusal(context) ? body : await filter.whole(body)
  if (!Buffer.isBuffer(result)) note(context, result)
}

/** An enforced refusal would have ended the request, so later checks neither see nor count it. */
function hasRefusal({ internal }: RequestContext): boolean {
  return internal.fields?.wouldRefuse !== undefined
}

function note(context: RequestContext, reply: Reply | undefined): void {
  if (reply === undefined || reply.code === null || isSkippedStep(reply) || hasRefusal(context))
    return
  Object.assign((context.internal.fields ??= {}), { wouldRefuse: reply.code })
}

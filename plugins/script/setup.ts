import { bodyRules } from 'raftway/content'
import { markAsPersonal, type BodyFilter, type RequestContext, type Setup } from 'raftway/plugin'
import { withAddress } from 'raftway/routing'
import { chosenAddress, editHeaders } from './edits.ts'
import { plainBody } from './message.ts'
import { RouteScript } from './route-script.ts'
import { ScriptedResponse } from './scripted-response.ts'
import type plugin from './plugin.ts'

/** Runs the functions of a script in the corresponding phases. */
export const setup: Setup<typeof plugin> = ({ source, ...options }, host) => {
  const script = new RouteScript(
    { source, upstreams: options.upstreams ?? [] },
    host,
    bodyRules('script', options),
    host,
  )
  return {
    effects: { requestEdits: [source, options], runsCode: true },
    async request(context) {
      markAsPersonal(context)
      const ready = script.ready()
      const fault = ready instanceof Promise ? await ready : ready
      if (fault !== null) return fault
      const changed = await script.call(context, ['request', 'requestHead'])
      if (changed.reply !== null) return changed.reply
      script.stateOf(context).changes = changed.changes
      return undefined
    },
    requestHead(context) {
      const { headers } = context.request
      // The script reads text, and a byte range may not be valid text.
      if (script.has('responseBody')) {
        headers.set('Accept-Encoding', 'identity')
        headers.deleteAll(['range', 'if-range'])
      }
      const { changes, facts } = script.stateOf(context)
      if (changes === null) return
      editHeaders(headers, changes.headers)
      context.outgoing.address = chosenAddress(changes, facts)
    },
    requestBody: (context) =>
      script.has('requestBody') && !context.isGrpc ? bodyFilter(script, context) : null,
    responseWriter: (context, owner, out) =>
      script.has('responseHead') || script.has('responseBody')
        ? new ScriptedResponse({ script, context, owner, out })
        : out,
    done(context) {
      if (!script.has('done') || !script.hasBegun(context)) return
      const {
        code,
        response: { status },
      } = context
      // Not awaited. It also runs if the client has left.
      void script.call(context, ['done'], {
        response: { status, code, headers: [] },
        hasLeft: () => false,
      })
    },
  }
}

function bodyFilter(script: RouteScript, context: RequestContext): BodyFilter {
  return {
    bytesMax: script.bodies.bytesMax,
    tooLarge: script.bodies.requestTooLarge,
    async whole(given) {
      const plain = await plainBody(given, context.request.headers, script.bodies.bytesMax)
      const changed = await script.call(context, ['requestBody'], { body: plain })
      if (changed.reply !== null) return changed.reply
      const { body, changes } = changed
      editHeaders(context.request.headers, changes.headers, body)
      const { facts } = script.stateOf(context)
      context.outgoing.path = withAddress(context.outgoing.path, chosenAddress(changes, facts))
      return body === null ? given : Buffer.from(body)
    },
  }
}

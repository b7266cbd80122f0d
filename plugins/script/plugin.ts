import type { BodyFilter } from '../../gateway/request/phases/body-filter.ts'
import type { CompilePlugin } from '../../gateway/request/phases/plugin.ts'
import type { RequestContext } from '../../gateway/request/context.ts'
import { bodyRules } from '../../gateway/request/phases/body-rules.ts'
import { withAddress } from '../../gateway/request/target-address.ts'
import { chosenAddress, editHead, editLines } from './edits.ts'
import { plainBody } from './message.ts'
import type { declaration } from './options.ts'
import { RouteScript } from './route-script.ts'
import { ScriptedResponse } from './scripted-response.ts'

/** Runs the functions of a script in the phases of the same names. */
export const compile: CompilePlugin<typeof declaration> = (
  { source, ...options },
  services,
  { api },
) => {
  const script = new RouteScript(source, api, bodyRules('script', options), services)
  return {
    async request(context) {
      context.markAsPersonal()
      const fault = await script.ready()
      if (fault !== null) return fault
      const changed = await script.call(context, ['request', 'requestHead'])
      if (changed.reply !== null) return changed.reply
      script.courseOf(context).changes = changed.changes
      return undefined
    },
    requestHead(head, context) {
      // The script reads text, and a part of a body is none.
      if (script.has('responseBody')) {
        head.set('Accept-Encoding', 'identity')
        head.remove('Range', 'If-Range')
      }
      const { changes, facts } = script.courseOf(context)
      if (changes === null) return
      for (const change of changes.headers) editHead(head, change)
      context.chosenAddress = chosenAddress(changes, facts)
    },
    requestBody: (context) =>
      script.has('requestBody') && !context.isGrpc ? bodyFilter(script, context) : null,
    responseWriter: (context, owner, out) =>
      script.has('responseHead') || script.has('responseBody')
        ? new ScriptedResponse({ script, context, owner, out })
        : out,
    done(context) {
      if (!script.has('done') || !script.hasBegun(context)) return
      const { code, status } = context
      // Nobody waits for it.
      void script.call(context, ['done'], { response: { status, code, headers: [] } })
    },
  }
}

function bodyFilter(script: RouteScript, context: RequestContext): BodyFilter {
  return {
    bytesMax: script.bodies.bytesMax,
    tooLarge: script.bodies.requestTooLarge,
    async whole(given) {
      const plain = await plainBody(given, context.lines, script.bodies.bytesMax)
      const changed = await script.call(context, ['requestBody'], { body: plain })
      if (changed.reply !== null) return changed.reply
      const { body, changes } = changed
      context.lines = editLines(context.lines, changes.headers, body)
      const { facts } = script.courseOf(context)
      context.targetPath = withAddress(context.targetPath, chosenAddress(changes, facts))
      return body === null ? given : Buffer.from(body)
    },
  }
}

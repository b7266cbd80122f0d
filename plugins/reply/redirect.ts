import { HEADER_VALUE_CHARS_MAX, variableValue, type RequestContext } from '../../gateway/plugin.ts'
import { asTargetText } from '../../shared/routing/compile/rewrite.ts'
import { rawPathValue } from '../../shared/routing/compile/template.ts'
import { parseValueTemplate, type Variable } from '../../shared/text/value-template.ts'

/** Compiles an address that `redirectFault` accepts. Null: it becomes too long. */
export function compileRedirect(text: string): (context: RequestContext) => string | null {
  const parsed = parseValueTemplate(text)
  const parts = (parsed.ok ? parsed.template : []).map((part) =>
    typeof part === 'string' ? asTargetText(part) : part,
  )
  const isPath = text.startsWith('/')
  return (context) => {
    let address = ''
    for (const part of parts) {
      address += typeof part === 'string' ? part : textOf(part, context)
      if (address.length > HEADER_VALUE_CHARS_MAX) return null
    }
    // Browsers treat the text after `//` or `/\` as a host.
    return isPath ? address.replace(/^[/\\]+/, '/') : address
  }
}

/** A part of the client's address stays as it was sent, so that `a%2Fb` stays one segment. Others are percent-encoded. */
function textOf(variable: Variable, context: RequestContext): string {
  const { name, of } = variable
  const { exchange, route } = context
  if (name === 'request.origin') return variableValue(variable, context) ?? ''
  // With the changes that the route makes in `rewrite`.
  if (name === 'request.uri') return sent(context.outgoing.path)
  if (name === 'path' && route?.traits.match === 'template') {
    return sent(rawPathValue(route.path, exchange.path, of) ?? '')
  }
  return encodeURIComponent((variableValue(variable, context) ?? '').toWellFormed())
}

function sent(text: string): string {
  // Each character is one byte, as received.
  return asTargetText(Buffer.from(text, 'latin1').toString()).replaceAll('\\', '%5C')
}

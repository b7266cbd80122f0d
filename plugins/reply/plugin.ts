import {
  compileValue,
  errorReply,
  fieldLine,
  Preparation,
  variableValue,
  whenReady,
  type CompilePlugin,
  type PluginServices,
  type Reply,
  type RequestContext,
} from '../../gateway/plugin.ts'
import { fillBody, parseBody, type Body } from './body.ts'
import { compileMock } from './mock.ts'
import type { declaration, ReplyOptions } from './options.ts'
import { compileRedirect } from './redirect.ts'

type Respond = (context: RequestContext) => Reply

/** Routes share the options of their API. */
const MOCKS = new WeakMap<ReplyOptions, Preparation<Respond>>()

/** Browsers cache a 308 permanently, even a mistaken one. Both preserve the method (RFC 9110 15.4.8, 15.4.9). */
const REDIRECT_STATUS = 307

export const compile: CompilePlugin<typeof declaration> = (options, services) => {
  const { openapi, redirect, status = REDIRECT_STATUS } = options
  if (openapi !== undefined) {
    const mock = MOCKS.get(options) ?? new Preparation(() => compileMock(openapi))
    MOCKS.set(options, mock)
    return { respond: (context) => whenReady(mock, context, (respond) => respond(context)) }
  }
  if (redirect === undefined) return { respond: compileFixed(options, services) }
  const addressOf = compileRedirect(redirect)
  return {
    respond: (context) => {
      const address = addressOf(context)
      if (address === null) return TOO_LONG
      return { status, lines: fieldLine('Location', address), body: NOTHING, code: null }
    },
  }
}

const NOTHING = Buffer.alloc(0)
const TOO_LONG = errorReply('INTERNAL')

function compileFixed(
  { body, headers = {}, status = 200 }: ReplyOptions,
  services: PluginServices,
): Respond {
  const parsed = body === undefined ? null : parseBody(body, headers)
  const fixed = parsed === null ? NOTHING : fixedBody(parsed)
  const values = Object.entries(headers)
    .filter(([name]) => parsed === null || name.toLowerCase() !== 'content-type')
    .map(([name, template]) => ({ name, valueOf: compileValue(template, services) }))
  return (context) => {
    let lines = parsed === null ? '' : fieldLine('Content-Type', parsed.type)
    for (const { name, valueOf } of values) {
      const value = valueOf(context)
      if (typeof value === 'string') lines += fieldLine(name, value)
    }
    if (parsed === null || fixed !== null)
      return { status, lines, body: fixed ?? NOTHING, code: null }
    const filled = fillBody(parsed, (variable) => variableValue(variable, context))
    return filled === null ? TOO_LONG : { status, lines, body: Buffer.from(filled), code: null }
  }
}

/** Null: the body has variables. */
function fixedBody({ parts }: Body): Buffer | null {
  return parts.every((part) => typeof part === 'string') ? Buffer.from(parts.join('')) : null
}

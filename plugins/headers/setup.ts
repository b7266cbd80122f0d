import { compileValue, UNUSABLE_SECRET, type CompiledValue } from 'raftway/content'
import {
  encodeHeaderValue,
  errorReply,
  withReason,
  type HttpHeaders,
  type PluginServices,
  type ReadonlyHeaders,
  type RequestContext,
  type Setup,
} from 'raftway/plugin'
import type { HeaderEdits } from './options.ts'
import type plugin from './plugin.ts'

const NO_SECRET = withReason(
  errorReply('PLUGIN_UNUSABLE.secret'),
  'a Secret that the plugin headers uses is missing, or cannot be decrypted',
)
const ONLY_REQUEST_ID = /^[^{]*\{\{\s*request\.id\s*\}\}[^{]*$/
const REFUSED =
  'requests are refused: a Secret in `headers.request` is missing, or cannot be decrypted'

/** Edits headers in the order remove, replace, set, add, default. */
export const setup: Setup<typeof plugin> = ({ request, response, success }, host) => {
  const { api } = host

  const ofRequest = request === undefined ? null : compileEdits(request, host)
  const ofResponse = response === undefined ? null : compileEdits(response, host)
  const ofSuccess = success === undefined ? null : compileEdits(success, host)
  const unique = listEntries(request).filter(([, text]) => ONLY_REQUEST_ID.test(text))
  return {
    effects: {
      requestEdits: request,
      uniqueHeaders: unique.map(([name]) => name.toLowerCase()),
      responseHeaders: [response, success].flatMap(listEntries).map(([name]) => name),
    },
    ...(ofRequest !== null && {
      requestHead(context) {
        if (ofRequest(context.request, context)) return undefined
        const upstream = context.upstream?.key
        host.warn({ plugin: 'headers', api, upstream }, REFUSED)
        return NO_SECRET
      },
    }),
    ...((ofResponse ?? ofSuccess) !== null && {
      response: (context) => {
        ofResponse?.(context.response, context)
        if (context.response.status < 400) ofSuccess?.(context.response, context)
      },
    }),
  }
}

/** The headers that these edits create, with their templates. */
function listEntries(edits: HeaderEdits | undefined): readonly (readonly [string, string])[] {
  return [edits?.set, edits?.add, edits?.default].flatMap((each) => Object.entries(each ?? {}))
}

/** The request or the response. */
type Message = { readonly headers: HttpHeaders; readonly receivedHeaders: ReadonlyHeaders }

type Edit = (message: Message, name: string, value: string) => void

const EDITS: Readonly<Record<'replace' | 'set' | 'add' | 'default', Edit>> = {
  replace: ({ headers, receivedHeaders }, name, value) => {
    if (receivedHeaders.has(name)) headers.set(name, value)
  },
  set: ({ headers }, name, value) => headers.set(name, value),
  add: ({ headers }, name, value) => headers.append(name, value),
  default: ({ headers, receivedHeaders }, name, value) => {
    if (!receivedHeaders.has(name)) headers.append(name, value)
  },
}

type Step = { readonly edit: Edit; readonly name: string; readonly valueOf: CompiledValue }

/** Returns false if a value needs an unusable Secret. The request must not continue without it. */
function compileEdits(
  options: HeaderEdits,
  services: PluginServices,
): (message: Message, context: RequestContext) => boolean {
  const steps = compileSteps(options, services)
  const { remove = [] } = options
  return (message, context) => {
    if (remove.length > 0) message.headers.deleteAll(remove)
    for (const { edit, name, valueOf } of steps) {
      const value = valueOf(context)
      if (value === UNUSABLE_SECRET) return false
      if (value !== null) edit(message, name, encodeHeaderValue(value))
      else if (edit === EDITS.set || edit === EDITS.replace) message.headers.delete(name)
    }
    return true
  }
}

/**
 * Conditions test the received value, so the effect of earlier steps is computed here: `default` applies after an empty value of
 * `set`, and after `remove`.
 */
function compileSteps(options: HeaderEdits, services: PluginServices): readonly Step[] {
  const stepsOf = (kind: keyof typeof EDITS): readonly Step[] =>
    Object.entries(options[kind] ?? {}).map(([name, template]) => {
      const valueOf = compileValue(template, services, 'headers')
      const isForTls = name.toLowerCase() === 'strict-transport-security'
      return { edit: EDITS[kind], name, valueOf: isForTls ? overTls(valueOf) : valueOf }
    })
  const removed = new Set(options.remove?.map((name) => name.toLowerCase()))
  const isRemoved = ({ name }: Step): boolean => removed.has(name.toLowerCase())
  const defaults = new Map(stepsOf('default').map((step) => [step.name.toLowerCase(), step]))
  const set = stepsOf('set').map((step) => {
    const usual = defaults.get(step.name.toLowerCase())
    defaults.delete(step.name.toLowerCase())
    return usual === undefined
      ? step
      : {
          ...step,
          valueOf: (context: RequestContext) => step.valueOf(context) ?? usual.valueOf(context),
        }
  })
  return [
    ...stepsOf('replace').filter((step) => !isRemoved(step)),
    ...set,
    ...stepsOf('add'),
    ...Array.from(defaults.values(), (step) =>
      isRemoved(step) ? { ...step, edit: EDITS.add } : step,
    ),
  ]
}

/** RFC 6797 7.2: the header must not be sent without TLS. */
function overTls(valueOf: CompiledValue): CompiledValue {
  return (context) => (context.exchange.isTls ? valueOf(context) : null)
}

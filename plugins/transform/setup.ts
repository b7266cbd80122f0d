import {
  bodyRules,
  parseContentEncoding,
  compileValue,
  isKnownCoding,
  decompressOrError,
  workScale,
  type BodyRules,
  type CompiledValue,
  type TemplateVariable,
} from 'raftway/content'
import {
  encodeHeaderValue,
  pluginErrorReply,
  errorReply,
  withReason,
  type HttpHeaders,
  type PluginServices,
  type PluginSite,
  type ReadonlyHeaders,
  type Reply,
  type RequestContext,
  type Setup,
  type WholeBody,
} from 'raftway/plugin'
import { getOrCreate } from 'raftway/util'
import type { ResponseWriter } from 'raftway/routing'
import { parseBodyTemplate } from './template/parse.ts'
import { renderBodyTemplate } from './render.ts'
import plugin from './plugin.ts'
import type { BodyOptions } from './options.ts'
import { CONTENT_TYPE_DEFAULT, outputFormat } from './output-format.ts'
import { isReadable, parseBody, type Fault } from './parse-body.ts'

const FAILED = pluginErrorReply(plugin, 'TRANSFORM_FAILED')

/** Headers that become invalid when the body changes. */
const OF_OLD_BODY = [
  'Accept-Ranges',
  'Content-Digest',
  'Content-Encoding',
  'Content-MD5',
  'Digest',
  'ETag',
  'Repr-Digest',
]

/** How to read a body. */
type Source = { readonly contentType: string; readonly coding: string | null }

export const setup: Setup<typeof plugin> = ({ request, response, ...options }, host) => ({
  ...(request !== undefined && requestPhases(request, bodyRules('transform', options), host, host)),
  ...(response !== undefined &&
    responsePhases(response, bodyRules('transform', options), host, host)),
  requestHead(context) {
    const { headers } = context.request
    if (context.isGrpc || context.exchange.wantsUpgrade) return
    if (response !== undefined) {
      // Parts of a body cannot be transformed.
      headers.deleteAll(['range', 'if-range'])
      headers.set('Accept-Encoding', 'identity')
    }
    if (request !== undefined && requestSource(context) !== null) adaptHeaders(headers, request)
  },
})

function requestPhases(
  options: BodyOptions,
  rules: BodyRules,
  services: PluginServices,
  site: PluginSite,
) {
  const transform = compileTransform(
    options,
    { bytesMax: rules.bytesMax, tooLarge: rules.requestTooLarge },
    services,
    site,
  )
  const refuse: Refuse = ({ fault, isLimit }) =>
    isLimit === true
      ? errorReply('BODY_TOO_LARGE.limit', { plugin: 'transform', reason: fault })
      : errorReply('REQUEST_INVALID', { issue: `the body ${fault}` })
  return {
    requestBody(context: RequestContext): WholeBody | null {
      const source = requestSource(context)
      return source === null ? null : transform(context, source, refuse)
    },
  }
}

function responsePhases(
  options: BodyOptions,
  rules: BodyRules,
  services: PluginServices,
  site: PluginSite,
) {
  const transform = compileTransform(
    options,
    { bytesMax: rules.bytesMax, tooLarge: rules.responseTooLarge },
    services,
    site,
  )
  const refuse: Refuse = ({ fault }) => {
    services.warn({ api: site.api, reason: `it ${fault}` }, 'a response could not be transformed')
    return withReason(FAILED, `the response ${fault}`)
  }
  const sources = new WeakMap<RequestContext, Source>()
  return {
    response(context: RequestContext): void {
      const { headers, receivedHeaders, status } = context.response
      const isWhole = status >= 200 && status < 300 && status !== 206
      const source = isWhole && !context.isGrpc ? detectSource(receivedHeaders) : null
      if (source === null || !rules.readsResponse(source.contentType)) return
      sources.set(context, source)
      adaptHeaders(headers, options)
    },
    responseBody(context: RequestContext): WholeBody | null {
      const source = sources.get(context)
      return source === undefined ? null : transform(context, source, refuse)
    },
    responseWriter: (context: RequestContext, _owner: unknown, out: ResponseWriter) =>
      context.exchange.method === 'HEAD' && sources.has(context) ? withoutLength(out) : out,
  }
}

/** Null: the request has no body, or one that passes as it is. */
function requestSource({ exchange, isGrpc, request }: RequestContext): Source | null {
  if (exchange.bodyLength === 0 || isGrpc) return null
  return detectSource(request.receivedHeaders)
}

function detectSource(headers: ReadonlyHeaders): Source | null {
  const contentType = headers.get('content-type') ?? ''
  const coding = parseContentEncoding(headers.get('content-encoding') ?? undefined)
  return isReadable(contentType) && isKnownCoding(coding) ? { contentType, coding } : null
}

function adaptHeaders(
  headers: HttpHeaders,
  { contentType = CONTENT_TYPE_DEFAULT }: BodyOptions,
): void {
  headers.deleteAll(OF_OLD_BODY)
  headers.set('Content-Type', encodeHeaderValue(contentType))
}

type Refuse = (fault: Fault) => Reply

type Transform = (context: RequestContext, source: Source, refuse: Refuse) => WholeBody

function compileTransform(
  options: BodyOptions,
  limit: Required<Omit<WholeBody, 'whole'>>,
  services: PluginServices,
  site: PluginSite,
): Transform {
  const { template: text, contentType = CONTENT_TYPE_DEFAULT } = options
  const parsed = getOrCreate(TEMPLATES, options, () =>
    parseBodyTemplate(text, outputFormat(contentType)),
  )
  const values = new Map<TemplateVariable, CompiledValue>()
  const valueOf = (variable: TemplateVariable, context: RequestContext): string | null => {
    let value = values.get(variable)
    if (value === undefined) {
      const { name, of } = variable
      value = compileValue(of === '' ? `{{${name}}}` : `{{${name}.${of}}}`, services)
      values.set(variable, value)
    }
    const found = value(context)
    return typeof found === 'string' ? found : null
  }
  return (context, { contentType: given, coding }, refuse) => {
    const transformed = (body: Buffer): Buffer | Reply => {
      if (!parsed.ok) return refuse({ fault: 'needs a newer gateway' })
      const scale = workScale(body.length, limit.bytesMax)
      const data = parseBody(body, given, scale)
      if ('fault' in data) return refuse(data)
      const rendered = renderBodyTemplate(parsed.template, {
        data,
        bytes: body.length,
        scale,
        valueOf: (variable) => valueOf(variable, context),
      })
      return rendered.ok
        ? Buffer.from(rendered.text)
        : refuse({ ...rendered, fault: rendered.reason })
    }
    const whole: WholeBody['whole'] = (body) => {
      if (body.length === 0) return body
      if (coding === null) return transformed(body)
      return decompressOrError(body, coding, limit.bytesMax).then((plain) => {
        if (plain === 'too large') return limit.tooLarge
        if (plain === 'damaged') return refuse({ fault: `cannot be decompressed as ${coding}` })
        return site.schedule(context, plain.length, () => transformed(plain))
      })
    }
    return { ...limit, whole }
  }
}

/** For HEAD: the length is unknown without the transformed body. */
function withoutLength(out: ResponseWriter): ResponseWriter {
  return {
    start: (status, headers) => out.start(status, headers, null),
    write: () => true,
    flush: () => out.flush(),
    endResponse: (trailers) => out.endResponse(trailers),
    end: (trailers) => out.end(trailers),
    abort: () => out.abort(),
  }
}

/** Routes share the options of their API. */
const TEMPLATES = new WeakMap<BodyOptions, ReturnType<typeof parseBodyTemplate>>()

import type { ApiSpec } from '#shared/definitions/api.ts'
import { READ_BODY_BYTES_MAX } from '#shared/base/bounds.ts'
import type { PluginReader } from '../plugin-reader.ts'
import type { Fields } from '../read/fields.ts'

const PATHS: Readonly<Record<string, string>> = {
  'llm/v1/chat': '/chat/completions',
  'llm/v1/completions': '/completions',
  'llm/v1/embeddings': '/embeddings',
  'llm/v1/responses': '/responses',
}

/**
 * `ai-proxy`, for providers with OpenAI's format. Kong accepts calls on any path of the route, and `model` recognizes them by their
 * path. So the route leads to an internal API with that plugin.
 */
export const readAiProxy: PluginReader = (config, draft, { extras, place, remarks }) => {
  const [auth, model] = [config.group('auth'), config.group('model')]
  const options = model.group('options')
  const path = PATHS[config.text('route_type') ?? '']
  const url = path === undefined ? null : URL.parse(resolveAddress(model, options, path))
  const isTranslated = (config.text('llm_format') ?? 'openai') !== 'openai'
  if (path === undefined || url === null || isTranslated || auth.text('param_name') !== undefined) {
    remarks.lost(
      place,
      'only providers with the format of OpenAI and a key in a header carry over; the paths respond with 503 until you decide',
    )
    draft.closedBy ??= 'the provider of the plugin ai-proxy'
    return
  }
  config.ignore('logging', 'response_streaming', 'model_name_header', 'genai_category')
  config.ignore('max_request_body_size')
  const [header = 'Authorization', key] = [auth.text('header_name'), auth.text('header_value')]
  const name = model.text('name')
  const source = buildScript(name, options)
  if (config.missing.length > 0) return
  if (source !== null) {
    remarks.note(
      `${place}: a script writes the model and its options into each call, so calls above 4 MiB get 413. Remove it if clients send these themselves`,
    )
  }
  const isBearer = header.toLowerCase() === 'authorization'
  const value = isBearer ? key?.replace(/^Bearer +/i, '') : key
  const secret = value && extras.add('Secret', 'model-key', { value, hosts: [url.origin] })
  const spec: ApiSpec = {
    internal: true,
    routes: [{ path, match: 'exact', rewrite: { to: `${url.pathname}${url.search}` } }],
    upstream: { targets: [{ url: url.origin }], hostHeader: 'target' },
    plugins: {
      model: {
        ...(secret && { key: { secret }, ...(!isBearer && { keyHeader: header }) }),
        ...(name !== undefined && { models: { [name]: [{}] } }),
      },
      ...(source !== null && { script: { source, bodyBytesMax: READ_BODY_BYTES_MAX } }),
    },
  }
  draft.internal = { api: extras.add('Api', `model-${name ?? ''}`, spec), path }
}

/** Returns an empty string for providers whose format Kong translates. */
function resolveAddress(model: Fields, options: Fields, path: string): string {
  const provider = model.text('provider') ?? ''
  const own = options.text('upstream_url')
  if (provider === 'openai') return own ?? `https://api.openai.com/v1${path}`
  if (provider === 'azure') {
    const [instance, deployment] = [
      options.text('azure_instance'),
      options.text('azure_deployment_id'),
    ]
    const version = options.text('azure_api_version') ?? '2023-05-15'
    return (
      own ??
      `https://${instance}.openai.azure.com/openai/deployments/${deployment}${path}?api-version=${version}`
    )
  }
  if (options.text(`${provider}_format`) !== 'openai') return ''
  return own ?? (provider === 'mistral' ? `https://api.mistral.ai/v1${path}` : '')
}

/** Returns a script that writes the model and its options into each call, as Kong does. Null: there are none. */
function buildScript(name: string | undefined, options: Fields): string | null {
  const lines = [
    ...(name === undefined ? [] : [`  body.model ??= ${JSON.stringify(name)}`]),
    ...['max_tokens', 'temperature', 'top_p'].flatMap((option) => {
      const number = options.number(option)
      return number === undefined ? [] : `  body.${option} = ${number}`
    }),
  ]
  if (lines.length === 0) return null
  return [
    'function requestBody(request) {',
    '  const body = JSON.parse(request.body)',
    ...lines,
    '  request.body = JSON.stringify(body)',
    '}\n',
  ].join('\n')
}

import type { PluginEntry } from '#shared/plugins/entry.ts'
import { manifest as authentication } from './auth/authentication/manifest.ts'
import { manifest as forwardAuth } from './auth/forward-auth/manifest.ts'
import { manifest as basicAuth } from './auth/basic-auth/manifest.ts'
import { manifest as keyAuth } from './auth/key-auth/manifest.ts'
import { manifest as validate } from './validate/manifest.ts'
import { manifest as cors } from './cors/manifest.ts'
import { manifest as botDeny } from './bot-deny/manifest.ts'
import { manifest as hmac } from './auth/hmac/manifest.ts'
import { manifest as mtls } from './auth/mtls/manifest.ts'
import { manifest as brownout } from './brownout/manifest.ts'
import { manifest as roles } from './roles/manifest.ts'
import { manifest as reply } from './reply/manifest.ts'
import { manifest as jwt } from './auth/jwt/manifest.ts'
import { manifest as oidc } from './auth/oidc/manifest.ts'
import { manifest as oauth2Introspection } from './auth/oauth2-introspection/manifest.ts'
import { manifest as headers } from './headers/manifest.ts'
import { manifest as cache } from './cache/manifest.ts'
import { manifest as deprecation } from './deprecation/manifest.ts'
import { manifest as files } from './files/manifest.ts'
import { manifest as graphql } from './graphql/manifest.ts'
import { manifest as mcp } from './mcp/manifest.ts'
import { manifest as mcpFromOpenapi } from './mcp/openapi/manifest.ts'
import { manifest as model } from './model/manifest.ts'
import { manifest as script } from './script/manifest.ts'
import { manifest as transform } from './transform/manifest.ts'
import { manifest as upstreamAuth } from './upstream-auth/manifest.ts'
import { manifest as mcpProtocol } from './mcp/protocol.ts'
import { manifest as rateLimit } from './limits/rate-limit/manifest.ts'
import { manifest as quota } from './limits/quota/manifest.ts'
import { manifest as usage } from './limits/usage/manifest.ts'
import { manifest as ipAllow } from './ip-allow/manifest.ts'

/** Every plugin, in the order in which they handle a request. To add a plugin, add its entry here. Only `bin/` imports this file. */
export const PLUGINS = {
  mcp: { code: () => import('./mcp/plugin.ts'), manifest: mcpProtocol },
  cors: {
    declared: () => import('./cors/options.ts'),
    code: () => import('./cors/plugin.ts'),
    manifest: cors,
    refuses: false,
    appliesWithoutRoute: true,
  },
  brownout: {
    declared: () => import('./brownout/options.ts'),
    code: () => import('./brownout/plugin.ts'),
    manifest: brownout,
  },
  'require-https': {
    declared: () => import('./require-https/options.ts'),
    code: () => import('./require-https/plugin.ts'),
  },
  'bot-deny': {
    declared: () => import('./bot-deny/options.ts'),
    code: () => import('./bot-deny/plugin.ts'),
    manifest: botDeny,
  },
  'ip-deny': {
    declared: () => import('./ip-deny/options.ts'),
    code: () => import('./ip-deny/plugin.ts'),
  },
  'ip-allow': {
    declared: () => import('./ip-allow/options.ts'),
    code: () => import('./ip-allow/plugin.ts'),
    manifest: ipAllow,
  },
  'referer-allow': {
    declared: () => import('./referer-allow/options.ts'),
    code: () => import('./referer-allow/plugin.ts'),
  },
  'oauth-resource': {
    declared: () => import('./auth/oauth-resource/options.ts'),
    code: () => import('./auth/oauth-resource/plugin.ts'),
    refuses: false,
  },
  // Before authentication, because tool calls need the credentials as the client sent them. It responds after all checks.
  'mcp-from-openapi': {
    declared: () => import('./mcp/openapi/options.ts'),
    code: () => import('./mcp/openapi/plugin.ts'),
    manifest: mcpFromOpenapi,
  },
  // Before authentication, because anyone may read its public keys. It adds the credential after all other plugins.
  'upstream-auth': {
    declared: () => import('./upstream-auth/options.ts'),
    code: () => import('./upstream-auth/plugin.ts'),
    service: () => import('./upstream-auth/service.ts'),
    manifest: upstreamAuth,
    refuses: false,
  },
  authentication: {
    declared: () => import('./auth/authentication/options.ts'),
    code: () => import('./auth/authentication/plugin.ts'),
    service: () => import('./auth/authentication/service.ts'),
    manifest: authentication,
    role: 'authentication',
  },
  'key-auth': {
    declared: () => import('./auth/key-auth/options.ts'),
    code: () => import('./auth/key-auth/plugin.ts'),
    service: () => import('./auth/key-auth/service.ts'),
    manifest: keyAuth,
    role: 'authenticator',
  },
  'basic-auth': {
    declared: () => import('./auth/basic-auth/options.ts'),
    code: () => import('./auth/basic-auth/plugin.ts'),
    manifest: basicAuth,
    role: 'authenticator',
  },
  hmac: {
    declared: () => import('./auth/hmac/options.ts'),
    code: () => import('./auth/hmac/plugin.ts'),
    service: () => import('./auth/hmac/service.ts'),
    manifest: hmac,
    role: 'authenticator',
  },
  mtls: {
    declared: () => import('./auth/mtls/options.ts'),
    code: () => import('./auth/mtls/plugin.ts'),
    manifest: mtls,
    role: 'authenticator',
  },
  jwt: {
    declared: () => import('./auth/jwt/options.ts'),
    code: () => import('./auth/jwt/plugin.ts'),
    manifest: jwt,
    role: 'authenticator',
  },
  'oauth2-introspection': {
    declared: () => import('./auth/oauth2-introspection/options.ts'),
    code: () => import('./auth/oauth2-introspection/plugin.ts'),
    manifest: oauth2Introspection,
    role: 'authenticator',
  },
  oidc: {
    declared: () => import('./auth/oidc/options.ts'),
    code: () => import('./auth/oidc/plugin.ts'),
    manifest: oidc,
    service: () => import('./auth/oidc/service.ts'),
    role: 'authenticator',
  },
  'forward-auth': {
    declared: () => import('./auth/forward-auth/options.ts'),
    code: () => import('./auth/forward-auth/plugin.ts'),
    manifest: forwardAuth,
    role: 'authenticator',
  },
  roles: {
    declared: () => import('./roles/options.ts'),
    code: () => import('./roles/plugin.ts'),
    manifest: roles,
  },
  acl: { declared: () => import('./acl/options.ts'), code: () => import('./acl/plugin.ts') },
  // After signatures are verified, and before any plugin reads the messages.
  'grpc-web': {
    declared: () => import('./grpc-web/options.ts'),
    code: () => import('./grpc-web/plugin.ts'),
    refuses: false,
  },
  usage: {
    declared: () => import('./limits/usage/options.ts'),
    code: () => import('./limits/usage/plugin.ts'),
    manifest: usage,
    refuses: false,
    stage: 'processing',
  },
  'size-limit': {
    declared: () => import('./size-limit/options.ts'),
    code: () => import('./size-limit/plugin.ts'),
    stage: 'processing',
  },
  'concurrency-limit': {
    declared: () => import('./limits/concurrency-limit/options.ts'),
    code: () => import('./limits/concurrency-limit/plugin.ts'),
    stage: 'processing',
  },
  'rate-limit': {
    declared: () => import('./limits/rate-limit/options.ts'),
    code: () => import('./limits/rate-limit/plugin.ts'),
    manifest: rateLimit,
    ownLimits: 'limits',
    stage: 'processing',
    role: 'limiter',
  },
  quota: {
    declared: () => import('./limits/quota/options.ts'),
    code: () => import('./limits/quota/plugin.ts'),
    manifest: quota,
    ownLimits: 'quotas',
    stage: 'processing',
  },
  validate: {
    declared: () => import('./validate/options.ts'),
    code: () => import('./validate/plugin.ts'),
    manifest: validate,
    stage: 'processing',
  },
  'mcp-tools': {
    declared: () => import('./mcp/tools/options.ts'),
    code: () => import('./mcp/tools/plugin.ts'),
    manifest: mcp,
    stage: 'processing',
  },
  buffer: {
    declared: () => import('./buffer/options.ts'),
    code: () => import('./buffer/plugin.ts'),
    refuses: (options) => (options as { readonly larger?: string }).larger !== 'stream',
    stage: 'processing',
  },
  reply: {
    declared: () => import('./reply/options.ts'),
    code: () => import('./reply/plugin.ts'),
    manifest: reply,
    // A fixed 403 protects a path as well as a check does, and a fixed 500 or 503 closes it. Redirects and mocks protect nothing.
    refuses(options) {
      const { status = 200 } = options as { readonly status?: number }
      return (status >= 400 && status <= 500) || status === 503
    },
    stage: 'processing',
  },
  // Before `transform` and `script`, which may change the response that it reads.
  model: {
    declared: () => import('./model/options.ts'),
    code: () => import('./model/plugin.ts'),
    manifest: model,
    stage: 'processing',
  },
  // Also before them. It checks the request as they have left it.
  graphql: {
    declared: () => import('./graphql/options.ts'),
    code: () => import('./graphql/plugin.ts'),
    manifest: graphql,
    stage: 'processing',
  },
  transform: {
    declared: () => import('./transform/options.ts'),
    code: () => import('./transform/plugin.ts'),
    manifest: transform,
    stage: 'processing',
  },
  headers: {
    declared: () => import('./headers/options.ts'),
    code: () => import('./headers/plugin.ts'),
    manifest: headers,
    refuses: false,
    stage: 'processing',
    appliesWithoutRoute: true,
  },
  // Its 410 protects nothing, so other spellings of a path need no check.
  deprecation: {
    declared: () => import('./deprecation/options.ts'),
    code: () => import('./deprecation/plugin.ts'),
    manifest: deprecation,
    refuses: false,
    stage: 'processing',
  },
  script: {
    declared: () => import('./script/options.ts'),
    code: () => import('./script/plugin.ts'),
    service: () => import('./script/service.ts'),
    commands: async () => (await import('./script/command.ts')).SCRIPT_COMMANDS,
    manifest: script,
    stage: 'processing',
  },
  // Before `cache`, which gets only the requests that fall through to the upstream.
  files: {
    declared: () => import('./files/options.ts'),
    code: () => import('./files/plugin.ts'),
    service: () => import('./files/service.ts'),
    manifest: files,
    refuses: false,
    stage: 'content',
  },
  cache: {
    declared: () => import('./cache/options.ts'),
    code: () => import('./cache/plugin.ts'),
    service: () => import('./cache/service.ts'),
    manifest: cache,
    refuses: false,
    stage: 'content',
  },
  compress: {
    declared: () => import('./compress/options.ts'),
    code: () => import('./compress/plugin.ts'),
    refuses: false,
    stage: 'content',
  },
} as const satisfies Readonly<Record<string, PluginEntry>>

type Listed = typeof PLUGINS

declare module '#shared/registry.ts' {
  interface Plugins extends Listed {}
}

import acl from './acl/plugin.ts'
import authentication from './auth/authentication/plugin.ts'
import basicAuth from './auth/basic-auth/plugin.ts'
import forwardAuth from './auth/forward-auth/plugin.ts'
import hmac from './auth/hmac/plugin.ts'
import jwt from './auth/jwt/plugin.ts'
import keyAuth from './auth/key-auth/plugin.ts'
import mtls from './auth/mtls/plugin.ts'
import oauthResource from './auth/oauth-resource/plugin.ts'
import oauth2Introspection from './auth/oauth2-introspection/plugin.ts'
import botDeny from './bot-deny/plugin.ts'
import brownout from './brownout/plugin.ts'
import buffer from './buffer/plugin.ts'
import compress from './compress/plugin.ts'
import cors from './cors/plugin.ts'
import deprecation from './deprecation/plugin.ts'
import files from './files/plugin.ts'
import graphql from './graphql/plugin.ts'
import grpcJson from './grpc-json/plugin.ts'
import grpcWeb from './grpc-web/plugin.ts'
import headers from './headers/plugin.ts'
import ipAllow from './addresses/ip-allow/plugin.ts'
import ipDeny from './addresses/ip-deny/plugin.ts'
import concurrencyLimit from './limits/concurrency-limit/plugin.ts'
import quota from './limits/quota/plugin.ts'
import rateLimit from './limits/rate-limit/plugin.ts'
import usage from './limits/usage/plugin.ts'
import mcp from './mcp/plugin.ts'
import mcpFromOpenapi from './mcp/openapi/plugin.ts'
import mcpTools from './mcp/tools/plugin.ts'
import model from './model/plugin.ts'
import refererAllow from './referer-allow/plugin.ts'
import reply from './reply/plugin.ts'
import requireHttps from './require-https/plugin.ts'
import roles from './roles/plugin.ts'
import script from './script/plugin.ts'
import sizeLimit from './size-limit/plugin.ts'
import transform from './transform/plugin.ts'
import upstreamAuth from './upstream-auth/plugin.ts'
import validate from './validate/plugin.ts'

/**
 * Every plugin, in the order in which they handle a request. A name in quotes is the position of a plugin that an extension contains.
 * Only `bin/` imports this file.
 */
export const PLUGINS = [
  mcp,
  cors,
  brownout,
  requireHttps,
  botDeny,
  ipDeny,
  ipAllow,
  refererAllow,
  oauthResource,
  // Before authentication, because tool calls need the credentials as the client sent them. It responds after all checks.
  mcpFromOpenapi,
  // Before authentication, because anyone may read its public keys. It adds the credential after all other plugins.
  upstreamAuth,
  authentication,
  keyAuth,
  basicAuth,
  hmac,
  mtls,
  jwt,
  oauth2Introspection,
  'oidc',
  forwardAuth,
  roles,
  acl,
  // After signatures are verified, and before any plugin reads the messages.
  grpcWeb,
  usage,
  sizeLimit,
  concurrencyLimit,
  rateLimit,
  quota,
  validate,
  mcpTools,
  buffer,
  reply,
  // Before `transform` and `script`, which may change the response that it reads.
  model,
  // Also before them. It checks the request as they have left it.
  graphql,
  transform,
  headers,
  // Its 410 protects nothing, so other spellings of a path need no check.
  deprecation,
  script,
  // After every plugin that reads the request as JSON, and before `compress`, which gets its response.
  grpcJson,
  // Before `cache`, which gets only the requests that fall through to the upstream.
  files,
  'cache',
  compress,
] as const

type ByName = { [Each in Exclude<(typeof PLUGINS)[number], string> as Each['name']]: Each }

declare module '#shared/registry/registry.ts' {
  interface Plugins extends ByName {}
}

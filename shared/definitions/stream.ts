import { z } from 'zod'
import { STREAM_CONNECTIONS_MAX, TARGET_WEIGHT_MAX } from '../base/bounds.ts'
import { hostSchema, portSchema, servingGroupsSchema } from '../schemas/common.ts'
import { findMember } from './spec-member.ts'
import { discoveryProviders } from './upstreams/discovery-providers.ts'
import { SPLIT_BRANCHES_MAX } from './upstreams/split.ts'
import { hasOwnTargets, ONLY_IN_APIS, PROXY_HEADERS, upstreamSchema } from './upstreams/upstream.ts'
import { timeoutSchema } from '../schemas/duration-schema.ts'
import { SERVICE_PROVIDER } from './service-identity.ts'
import { lazy } from '../base/lazy.ts'

/** Hosts of one Stream. @limit Definitions */
const HOSTS_PER_STREAM_MAX = 256

const tcpUpstreamSchema = lazy(() =>
  upstreamSchema().superRefine((upstream, context) => {
    const provider =
      typeof upstream === 'object' ? findMember(discoveryProviders(), upstream.discover) : null
    if (provider?.name !== SERVICE_PROVIDER) return
    const message = 'carries only HTTP: use an API, or list the targets of the Stream'
    context.addIssue({ code: 'custom', path: ['discover', provider.name], message })
  }),
)

const branchSchema = lazy(() =>
  z
    .strictObject({
      upstream: tcpUpstreamSchema()
        .optional()
        .describe(
          'The name of an Upstream, or its spec. Omitted: the connections of this branch are closed.',
        ),
      weight: z
        .int()
        .min(0)
        .max(TARGET_WEIGHT_MAX)
        .optional()
        .describe('The share of connections, relative to the other branches. Default 1.'),
    })
    .refine(({ upstream }) => upstream === undefined || hasOwnTargets(upstream), {
      path: ['upstream', 'api'],
      message: ONLY_IN_APIS,
    }),
)

const splitSchema = lazy(() =>
  z
    .strictObject({ branches: z.array(branchSchema()).min(1).max(SPLIT_BRANCHES_MAX) })
    .refine(({ branches }) => branches.some(({ weight }) => weight !== 0), {
      path: ['branches'],
      message: 'one of them must have a weight above 0',
    }),
)

/** The spec of a Stream: a port, and the upstream to which its connections are forwarded unchanged. */
export const streamSpecSchema = lazy(() =>
  z
    .strictObject({
      groups: servingGroupsSchema,
      port: portSchema.describe(
        'The TCP port that gateways open. Their option --stream-ports must allow it. With `sni`, it may be the port of an https Listener.',
      ),
      sni: z
        .array(hostSchema)
        .min(1)
        .max(HOSTS_PER_STREAM_MAX)
        .optional()
        .describe(
          'Host names that TLS clients request (SNI): `.example.com` is example.com and everything below it, ' +
            '`*.example.com` only what is below. Nothing is decrypted. Omitted: all connections that no other Stream of the ' +
            'port takes.',
        ),
      upstream: tcpUpstreamSchema()
        .optional()
        .describe(
          'The name of an Upstream, or its spec. Connections are plain TCP to the host and port of a target.',
        ),
      split: splitSchema()
        .optional()
        .describe(
          'In place of `upstream`: splits connections between several upstreams, at random by weight.',
        ),
      proxyProtocol: z
        .enum(PROXY_HEADERS)
        .optional()
        .describe('Send targets a PROXY header first. Default none.'),
      acceptProxyProtocol: z
        .boolean()
        .optional()
        .describe(
          'Only accept connections of trusted proxies, with a PROXY header. The same for all Streams of a port. Default false.',
        ),
      idleTimeout: timeoutSchema
        .optional()
        .describe('Close a connection when both sides are idle for this long. Default 1h.'),
      connectionsMax: z
        .int()
        .min(1)
        .max(STREAM_CONNECTIONS_MAX)
        .optional()
        .describe(
          `Concurrent connections in one worker of a gateway. Default ${STREAM_CONNECTIONS_MAX}.`,
        ),
    })
    .refine(({ upstream, split }) => upstream !== undefined || split !== undefined, {
      path: ['upstream'],
      message: 'is required, unless `split` is set',
    })
    .refine(({ upstream, split }) => upstream === undefined || split === undefined, {
      path: ['split'],
      message: 'cannot be combined with `upstream`: give one branch all of the weight instead',
    })
    .refine(({ upstream }) => upstream === undefined || hasOwnTargets(upstream), {
      path: ['upstream', 'api'],
      message: ONLY_IN_APIS,
    })
    .describe('Connections that are forwarded without inspection.'),
)

export type StreamSpec = z.infer<ReturnType<typeof streamSpecSchema>>

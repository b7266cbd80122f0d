import { z } from 'zod'
import { hostSchema, portSchema, servingGroupsSchema } from '../schemas/common.ts'

/** Server names of one Listener. @limit Definitions */
const SERVER_NAMES_MAX = 4_096

/** The spec of a Listener: a port on which gateways serve APIs, opened and closed at run time. */
export const listenerSpecSchema = z
  .strictObject({
    groups: servingGroupsSchema,
    port: portSchema.describe(
      'The TCP port that gateways open. Their option --listener-ports must allow it.',
    ),
    protocol: z
      .enum(['http', 'https'])
      .describe('https: terminate TLS with the Certificates of the group.'),
    serverNames: z
      .array(z.union([z.literal('*'), hostSchema]))
      .min(1)
      .max(SERVER_NAMES_MAX)
      .optional()
      .describe(
        'Host patterns that must not share a connection: `a.example.com`, `*.example.com` for any depth, or `*`. A request ' +
          'gets 421 if the most specific pattern for its host is not the one for the server name (SNI) of its connection. ' +
          'Hosts that match no pattern are routed normally.',
      ),
  })
  .refine(({ protocol, serverNames }) => protocol === 'https' || serverNames === undefined, {
    path: ['serverNames'],
    message: 'requires `protocol: https`',
  })
  .describe('A port on which gateways serve APIs.')

export type ListenerSpec = z.infer<typeof listenerSpecSchema>

import { z } from 'zod'
import {
  HOST_CHARS_MAX,
  PATH_CHARS_MAX,
  TIMEOUT_MS_MAX,
  URL_CHARS_MAX,
} from '#shared/base/bounds.ts'
import { durationSchema, timeoutSchema } from '#shared/schemas/duration-schema.ts'

/** Shortest polling interval of service discovery. @limit Upstreams */
const DISCOVERY_MS_MIN = 50
const JSON_PATH_CHARS_MAX = 256

const jsonPathSchema = z.string().max(JSON_PATH_CHARS_MAX)
const intervalSchema = durationSchema(DISCOVERY_MS_MIN, TIMEOUT_MS_MAX)

const listFields = {
  list: jsonPathSchema
    .optional()
    .describe(
      'The path of the list in the JSON, such as data.nodes. Default: the JSON is the list.',
    ),
  hostField: jsonPathSchema
    .optional()
    .describe(
      'The field with the host. Default host. An item may also be text: host:port. For Consul, an empty Service.Address falls back to Node.Address.',
    ),
  portField: jsonPathSchema.optional().describe('The field with the port. Default port.'),
  weightField: jsonPathSchema
    .optional()
    .describe('The field with the weight. Default weight. Items without it have weight 1.'),
}

/** The options of `discover.dns`. */
export const dnsSchema = z
  .strictObject({
    name: z
      .string()
      .max(HOST_CHARS_MAX)
      .regex(/^[A-Za-z0-9_]([A-Za-z0-9._-]*[A-Za-z0-9_.])?$/, 'must be a host or service name')
      .describe('The name to look up, with the hosts file and resolv.conf of the gateway.'),
    type: z
      .enum(['address', 'srv'])
      .optional()
      .describe('address (default): A and AAAA records. srv: SRV records, with ports and weights.'),
    server: z
      .string()
      .max(HOST_CHARS_MAX)
      .regex(/^(\d{1,3}(\.\d{1,3}){3}|\[[0-9a-fA-F:.]+\]):\d{1,5}$/, 'must be ADDRESS:PORT')
      .optional()
      .describe('A DNS server to use instead of those in resolv.conf.'),
    family: z.enum(['any', 'ipv4', 'ipv6']).optional().describe('Default any.'),
    ttlMin: intervalSchema
      .optional()
      .describe(
        'The minimum time between two lookups, even if the TTL is shorter. A failed connection causes an earlier one. Default 1s.',
      ),
  })
  .describe('Find targets by DNS.')

/** The options of `discover.http`. */
export const httpSchema = z
  .strictObject({
    url: z
      .string()
      .max(URL_CHARS_MAX)
      .refine(
        (text) => /^https?:$/.test(URL.parse(text)?.protocol ?? ''),
        'must be http:// or https://',
      )
      .describe('A URL that responds to GET with 200 and JSON.'),
    ...listFields,
    interval: intervalSchema.optional().describe('The time between two requests. Default 10s.'),
    timeout: timeoutSchema.optional().describe('Default 5s.'),
  })
  .describe('Find targets in JSON from a URL.')

/** The options of `discover.file`. */
export const fileSchema = z
  .strictObject({
    path: z
      .string()
      .max(PATH_CHARS_MAX)
      .regex(/^\//, 'must begin with "/"')
      .describe('A JSON file on the gateway, below a folder of `--allow-files`.'),
    ...listFields,
    interval: intervalSchema.optional().describe('How often the file is read. Default 1s.'),
  })
  .describe('Find targets in a JSON file on the gateway.')

const labelSchema = z
  .string()
  .max(63)
  .regex(/^[a-z0-9]([a-z0-9-]*[a-z0-9])?$/, 'must be a Kubernetes name: a-z, 0-9 and "-"')

/** The options of `discover.kubernetes`. */
export const kubernetesSchema = z
  .strictObject({
    namespace: labelSchema.describe('The namespace of the Service.'),
    service: labelSchema.describe('The name of the Service.'),
    port: labelSchema
      .optional()
      .describe('The name of a port of the Service. Default: the unnamed port, or the only one.'),
  })
  .describe('Use the ready pods of a Kubernetes Service, from its EndpointSlices.')

declare module '#shared/definitions/upstreams/discovery-providers.ts' {
  interface DiscoveryProviders {
    dns: z.infer<typeof dnsSchema>
    http: z.infer<typeof httpSchema>
    file: z.infer<typeof fileSchema>
    kubernetes: z.infer<typeof kubernetesSchema>
  }
}

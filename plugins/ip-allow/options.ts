import { z } from 'zod'
import { networksSchema } from '#shared/definitions/common.ts'
import { declarePlugin } from '#shared/plugins/declare.ts'
import { enforceOption } from '#shared/plugins/enforce-option.ts'

/** Addresses and networks. */
const ipListSchema = z.strictObject({
  networks: networksSchema.describe(
    'Addresses, and networks in CIDR notation: 10.0.0.0/8, 2001:db8::/32. Behind trusted proxies, the address that ' +
      'they report is used.',
  ),
  trustGateways: z
    .boolean()
    .optional()
    .describe(
      'true: a Raftway gateway with an allowed address may send requests for any client, so all who write its definitions have access. ' +
        'Default false: a request through a gateway is allowed only if that gateway is a trusted proxy and reports an allowed client.',
    ),
  ...enforceOption,
})

export const declaration = declarePlugin({
  name: 'ip-allow',
  group: 'Access control',
  summary: 'Allows requests from certain addresses only.',
  example: { networks: ['10.0.0.0/8', '2001:db8::/32'] },
  codes: ['ACCESS_DENIED'],
  options: ipListSchema,
})

export type IpListOptions = z.infer<typeof ipListSchema>

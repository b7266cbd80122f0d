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
  ...enforceOption,
})

export const declaration = declarePlugin({
  name: 'ip-deny',
  group: 'Access control',
  summary: 'Refuses requests from certain addresses.',
  example: { networks: ['203.0.113.0/24'] },
  codes: ['ACCESS_DENIED'],
  options: ipListSchema,
})

export type IpListOptions = z.infer<typeof ipListSchema>

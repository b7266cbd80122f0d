import { z } from 'zod'
import { enforceOption, networksSchema } from 'raftway/schemas'

/** Addresses and networks. */
export const schema = z.strictObject({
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

/** Options for the reference page and the console. */
export const example: z.input<typeof schema> = { networks: ['10.0.0.0/8', '2001:db8::/32'] }

export type IpListOptions = z.infer<typeof schema>

/** The console's form for the most common options. */
export const form = {
  fields: [
    {
      name: 'networks',
      type: 'lines',
      label: 'Allowed addresses',
      hint: 'One IP address or CIDR range per line.',
      placeholder: '10.0.0.0/8',
      size: 'full',
    },
    { name: 'enforce', type: 'enforce' },
  ],
} as const

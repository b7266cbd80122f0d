import { z } from 'zod'
import { enforceOption, networksSchema } from 'raftway/schemas'

/** Addresses and networks. */
export const schema = z.strictObject({
  networks: networksSchema.describe(
    'Addresses, and networks in CIDR notation: 10.0.0.0/8, 2001:db8::/32. Behind trusted proxies, the address that ' +
      'they report is used.',
  ),
  ...enforceOption,
})

/** Options for the reference page and the console. */
export const example: z.input<typeof schema> = { networks: ['203.0.113.0/24'] }

export type IpListOptions = z.infer<typeof schema>

/** The console's form for the most common options. */
export const form = {
  fields: [
    {
      name: 'networks',
      type: 'lines',
      label: 'Denied addresses',
      hint: 'One IP address or CIDR range per line.',
      placeholder: '10.0.0.0/8',
      size: 'full',
    },
    { name: 'enforce', type: 'enforce' },
  ],
} as const

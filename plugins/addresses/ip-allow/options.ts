import { z } from 'zod'
import { addressOptions, COUNTRIES_FIELD, NOT_EMPTY } from '../options.ts'

/** Addresses, networks and countries. */
export const schema = z
  .strictObject({
    ...addressOptions,
    trustGateways: z
      .boolean()
      .optional()
      .describe(
        'true: a Raftway gateway with an allowed address may send requests for any client, so all who write its definitions have access. ' +
          'Default false: a request through a gateway is allowed only if that gateway is a trusted proxy and reports an allowed client.',
      ),
  })
  .refine(...NOT_EMPTY)

/** Options for the reference page and the console. */
export const example: z.input<typeof schema> = { networks: ['10.0.0.0/8', '2001:db8::/32'] }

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
    { ...COUNTRIES_FIELD, label: 'Allowed countries' },
    { name: 'enforce', type: 'enforce' },
  ],
} as const

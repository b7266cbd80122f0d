import { z } from 'zod'
import { addressOptions, COUNTRIES_FIELD, NOT_EMPTY } from '../options.ts'

/** Addresses, networks and countries. */
export const schema = z
  .strictObject({
    ...addressOptions,
  })
  .refine(...NOT_EMPTY)

/** Options for the reference page and the console. */
export const example: z.input<typeof schema> = { networks: ['203.0.113.0/24'] }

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
    { ...COUNTRIES_FIELD, label: 'Denied countries' },
    { name: 'enforce', type: 'enforce' },
  ],
} as const

import { z } from 'zod'
import { formatMembers, loadMemberSchemas } from '../spec-member.ts'
import { discoveryProviders, type DiscoveryProviders } from './discovery-providers.ts'

const NAMES = [...discoveryProviders().keys()]
const NOT_ONE =
  NAMES.length === 0
    ? 'needs a provider, and no extension of this build has one: use `targets`'
    : `must have exactly one of ${formatMembers(NAMES, 'and')}`

/** Targets that gateways discover. They can change without a change to the definition. */
export const discoverSchema = z
  .strictObject({
    scheme: z
      .enum(['http', 'https'])
      .optional()
      .describe('The scheme of the targets. Default http.'),
    port: z
      .int()
      .min(1)
      .max(65_535)
      .optional()
      .describe(
        'The port of targets that were found without one. Default: the port of the scheme.',
      ),
    ...(await loadMemberSchemas<DiscoveryProviders>(discoveryProviders())),
  })
  .superRefine((spec: Readonly<Record<string, unknown>>, context) => {
    const given = [...discoveryProviders()].filter(([name]) => spec[name] !== undefined)
    if (given.length !== 1) context.addIssue({ code: 'custom', message: NOT_ONE })
    for (const [, { portFault: message }] of given)
      if (message !== undefined && spec['port'] !== undefined)
        context.addIssue({ code: 'custom', path: ['port'], message })
  })

export type DiscoverSpec = z.infer<typeof discoverSchema>

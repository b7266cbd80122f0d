import { z } from 'zod'
import { formatMembers, loadMemberSchemas } from '../spec-member.ts'
import { discoveryProviders, type DiscoveryProviders } from './discovery-providers.ts'
import { loadable, lazy } from '../../base/lazy.ts'

/** The options of each provider. */
export const providerSchemas = loadable('loadSchemas()', () =>
  loadMemberSchemas<DiscoveryProviders>(discoveryProviders()),
)

/** Targets that gateways discover. They can change without a change to the definition. */
export const discoverSchema = lazy(() =>
  z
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
      ...providerSchemas(),
    })
    .superRefine((spec: Readonly<Record<string, unknown>>, context) => {
      const given = [...discoveryProviders()].filter(([name]) => spec[name] !== undefined)
      if (given.length !== 1) context.addIssue({ code: 'custom', message: describeChoice() })
      for (const [, { portFault: message }] of given)
        if (message !== undefined && spec['port'] !== undefined)
          context.addIssue({ code: 'custom', path: ['port'], message })
    }),
)

export type DiscoverSpec = z.infer<ReturnType<typeof discoverSchema>>

function describeChoice(): string {
  const names = [...discoveryProviders().keys()]
  return names.length === 0
    ? 'needs a provider, and no extension of this build has one: use `targets`'
    : `must have exactly one of ${formatMembers(names, 'and')}`
}

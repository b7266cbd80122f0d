import { z } from 'zod'
import { revocationSpecSchema, tokenSpecSchema } from './consumers/access.ts'
import { apiSpecSchema } from './api.ts'
import { issuerRules, certificateSpecSchema } from './certificate.ts'
import { consumerSpecSchema } from './consumers/consumer.ts'
import { defaultsSpecSchema } from './defaults.ts'
import { listenerSpecSchema } from './listener.ts'
import { planSpecSchema } from './consumers/plan.ts'
import { secretSpecSchema } from './secrets/secret.ts'
import { streamSpecSchema } from './stream.ts'
import { namedUpstreamSchema } from './upstreams/upstream.ts'
import { labelsSchema, nameSchema } from '../schemas/common.ts'
import type { KindSpec } from '../registry/kind-spec.ts'
import { extensionKinds, kindSpecs, type Kind, isOwnedByTeams, SHARED_KINDS } from './kinds.ts'
import { rolloutSpecSchema, stagedChangeSpecSchema } from './rollout.ts'
import { loadable } from '../base/lazy.ts'
import { pluginDeclarations } from '../registry/declared.ts'
import { providerSchemas } from './upstreams/discovery.ts'
import { ownerSchema, sharedWithSchema, teamSpecSchema } from './team.ts'

/** The schema of `spec`, by kind. */
export const specSchemas = loadable(
  'loadSchemas()',
  async (): Promise<Readonly<Record<Kind, z.ZodType>>> => {
    await Promise.all([pluginDeclarations.load(), providerSchemas.load(), issuerRules.load()])
    return {
      Team: teamSpecSchema,
      Upstream: namedUpstreamSchema(),
      Defaults: defaultsSpecSchema(),
      Api: apiSpecSchema(),
      Listener: listenerSpecSchema,
      Stream: streamSpecSchema(),
      Plan: planSpecSchema,
      Consumer: consumerSpecSchema,
      Secret: secretSpecSchema(),
      Certificate: certificateSpecSchema(),
      Token: tokenSpecSchema,
      Revocation: revocationSpecSchema,
      Rollout: rolloutSpecSchema,
      StagedChange: stagedChangeSpecSchema,
      ...Object.fromEntries(
        await Promise.all(
          extensionKinds().map(async ([kind, { schema }]) => [kind, await schema()]),
        ),
      ),
    }
  },
)

/**
 * Loads the schemas of plugins and extensions, which takes a tenth of a second. Await it before you parse a definition. Further calls
 * cost nothing. Throws PLUGIN_UNUSABLE for invalid options of a plugin.
 */
export async function loadSchemas(): Promise<void> {
  await specSchemas.load()
}

/** The optional members of a definition, beside `kind`, `name` and `spec`. */
export function metadataShape(kind: Kind) {
  return {
    ...(isOwnedByTeams(kind) && { team: ownerSchema.optional() }),
    ...(SHARED_KINDS.includes(kind) && { sharedWith: sharedWithSchema.optional() }),
    labels: labelsSchema.optional(),
  }
}

/** What users may write in a definition of this kind, as JSON Schema (draft 2020-12). */
export function kindSchema(kind: Kind): z.core.JSONSchema.BaseSchema {
  const { onlyName }: KindSpec = kindSpecs()[kind]
  const definition = z
    .strictObject({
      kind: z.literal(kind),
      name: onlyName === undefined ? nameSchema : z.literal(onlyName),
      ...metadataShape(kind),
      spec: specSchemas()[kind],
    })
    .meta({ title: kind, description: kindSpecs()[kind].summary })
  return z.toJSONSchema(definition, { io: 'input', unrepresentable: 'any' })
}

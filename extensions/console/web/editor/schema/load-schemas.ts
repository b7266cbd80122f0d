import { call } from '../../shell/api.ts'
import type { Schemas } from './schema.ts'

let loading: Promise<Schemas> | null = null

/** Loads the schemas of all kinds from the node, once. */
export function loadSchemas(): Promise<Schemas> {
  loading ??= call<{ readonly components: { readonly schemas: Schemas } }>('GET openapi.json').then(
    ({ components }) => components.schemas,
    (error: unknown) => {
      loading = null
      throw error
    },
  )
  return loading
}

// The public calls of the admin API, as /openapi.json describes them. The client and the reference are generated from them.
import type { Schema } from '#cli/render/schema-fields.ts'
import { apiCalls, loadCalls } from '#control-plane/api/call-table.ts'
import { openApi } from '#control-plane/api/openapi/document.ts'
import { type Contract, methodAndPath, successStatus } from '#shared/api/contract.ts'

/** The parts of JSON Schema that the document uses. */
export type ApiSchema = Omit<Schema, 'properties' | 'items' | 'additionalProperties' | 'anyOf'> & {
  readonly $ref?: string
  readonly default?: unknown
  readonly properties?: Readonly<Record<string, ApiSchema>>
  readonly items?: ApiSchema | boolean
  readonly prefixItems?: readonly ApiSchema[]
  readonly additionalProperties?: ApiSchema | boolean
  readonly anyOf?: readonly ApiSchema[]
  readonly oneOf?: readonly ApiSchema[]
  readonly allOf?: readonly ApiSchema[]
  readonly propertyNames?: ApiSchema
}

type Content = Readonly<
  Record<string, { readonly schema?: ApiSchema; readonly 'x-itemSchema'?: ApiSchema }>
>

/** An Operation Object of OpenAPI. */
type Operation = {
  /** The roles that may make the call. */
  readonly description: string
  readonly parameters?: readonly {
    readonly name: string
    readonly in: 'path' | 'query' | 'header'
    readonly required?: true
    readonly description?: string
    readonly schema: ApiSchema
  }[]
  readonly requestBody?: { readonly required: boolean; readonly content: Content }
  readonly responses: Readonly<Record<string, { readonly content?: Content }>>
}

/** A call with its description. `response` is the content on success, by media type. */
export type AdminCall = Operation & { readonly contract: Contract; readonly response: Content }

await loadCalls()
const contracts = apiCalls()
  .map(({ contract }) => contract)
  .filter(({ isInternal }) => isInternal !== true)
const document = openApi(contracts)

/** All public calls, of the core and of extensions. */
export const ADMIN_CALLS: readonly AdminCall[] = contracts.map((contract) => {
  const { method, path } = methodAndPath(contract)
  // `openApi` has written one for each contract.
  const operation = document.paths[path]?.[method.toLowerCase()] as Operation
  const response = operation.responses[successStatus(contract)]?.content ?? {}
  return { ...operation, contract, response }
})

/** Returns the name and the schema of the component that `$ref` refers to. */
export function findComponent(ref: string): readonly [name: string, schema: ApiSchema] {
  const name = ref.slice(ref.lastIndexOf('/') + 1)
  const schema = document.components.schemas[name]
  if (schema === undefined) throw new Error(`the OpenAPI document has no ${ref}`)
  return [name, schema]
}

/** What differs between versions of JSON Schema. */
export type Dialect = {
  /** `$ref` overrides all sibling keywords. */
  readonly isRefAlone: boolean
  /** `exclusiveMinimum` and `exclusiveMaximum` are true or false. */
  readonly hasExclusiveFlags: boolean
  /** `nullable: true` permits null. */
  readonly hasNullable: boolean
  /** `items` may be a list, as `prefixItems` is in 2020-12. */
  readonly hasItemLists: boolean
}

const OLD: Dialect = {
  isRefAlone: true,
  hasExclusiveFlags: false,
  hasNullable: false,
  hasItemLists: true,
}

export const DRAFT_2020: Dialect = {
  isRefAlone: false,
  hasExclusiveFlags: false,
  hasNullable: false,
  hasItemLists: false,
}

/** Schemas of OpenAPI 3.0. */
export const OPENAPI_30: Dialect = {
  isRefAlone: true,
  hasExclusiveFlags: true,
  hasNullable: true,
  hasItemLists: false,
}

const DIALECTS: readonly (readonly [RegExp, Dialect])[] = [
  [/^https?:\/\/json-schema\.org\/draft\/2020-12\/schema#?$/, DRAFT_2020],
  [/^https:\/\/spec\.openapis\.org\/oas\/3\.[12]\/dialect\/[\w-]+$/, DRAFT_2020],
  [
    /^https?:\/\/json-schema\.org\/draft\/2019-09\/schema#?$/,
    { ...DRAFT_2020, hasItemLists: true },
  ],
  [/^http:\/\/json-schema\.org\/draft-0[67]\/schema#?$/, OLD],
  [/^http:\/\/json-schema\.org\/draft-04\/schema#?$/, { ...OLD, hasExclusiveFlags: true }],
]

/** Returns the dialect that `$schema` or `jsonSchemaDialect` names. Null: unknown. */
export function findDialect(uri: string): Dialect | null {
  return DIALECTS.find(([pattern]) => pattern.test(uri))?.[1] ?? null
}

export const DIALECT_WORDS =
  'must name a version of JSON Schema: 2020-12, 2019-09, or a draft from 04 to 07'

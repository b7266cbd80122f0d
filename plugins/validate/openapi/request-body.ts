import { isObject, getOwnMember, type JsonObject } from 'raftway/content'
import { parseMediaType } from 'raftway/http'
import { deref, listMedia, type OpenApi, type Operation } from 'raftway/openapi'
import type { SchemaNode, SchemaSet } from '../json-schema/schema.ts'

/** The bodies that an operation accepts. */
export type RequestBodyRules = {
  readonly isRequired: boolean
  /** By media type or range, in lower case. */
  readonly media: ReadonlyMap<string, BodyMedia>
}

/** The rules for a body of one media type. */
export type BodyMedia = {
  /** Null: any content is accepted. */
  readonly schema: SchemaNode | null
  /** OpenAPI 3.2: for each item of a stream, such as a line of JSON Lines. */
  readonly itemSchema: SchemaNode | null
  /** How the properties of a form are written. */
  readonly encoding: JsonObject
  /** Whether null deletes a member. The document decides that, because targets read any `+json` as plain JSON. */
  readonly isMergePatch?: boolean
}

const NOTHING: JsonObject = {}

/** Returns the bodies that an operation accepts. Null if it describes none. */
export function compileRequestBody(
  { root }: OpenApi,
  { value, place }: Operation,
  schemas: SchemaSet,
): RequestBodyRules | null {
  const body = deref(root, value['requestBody'])
  if (body === null) return null
  const media = new Map<string, BodyMedia>()
  for (const [range, described] of listMedia(root, body)) {
    const at = [place, 'requestBody', 'content', range]
    const schemaOf = (name: string): SchemaNode | null => {
      const schema = getOwnMember(described, name)
      return schema === undefined ? null : schemas.node(schema, [...at, name])
    }
    const encoding = described?.['encoding']
    media.set(parseMediaType(range)?.type ?? range.toLowerCase(), {
      isMergePatch: /merge-patch\+json/i.test(range),
      schema: schemaOf('schema'),
      itemSchema: schemaOf('itemSchema'),
      encoding: isObject(encoding) ? encoding : NOTHING,
    })
  }
  return { isRequired: body['required'] === true, media }
}

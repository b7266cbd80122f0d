import { getOwnMember, asObject, type JsonObject } from 'raftway/content'
import { deref, listMedia, METHODS, readOpenApi, type OpenApi } from 'raftway/openapi'
import { runToEnd } from 'raftway/util'
import {
  allOperations,
  operationLines,
  OTHERS,
  selectOperations,
  serverPath,
  textIn,
  type ToolOperation,
} from './operations.ts'
import { Schemas } from './schemas.ts'

/**
 * Reduces the JSON text of a document to what its tools need. Both documents result in the same tools. Null: it is
 * invalid, which the check of the definition reports.
 */
export function selectedDocument(
  text: string,
  tools: readonly string[] | undefined,
): { readonly text: string; readonly kept: string } | null {
  const read = runToEnd(readOpenApi(text, Infinity))
  if (!read.ok) return null
  const { exposed } = runToEnd(selectOperations(read.openApi, tools))
  if (exposed === null) return null
  const json = JSON.stringify(buildDocument(read.openApi, exposed))
  const count = `${exposed.length} of ${read.openApi.operations.length} operations`
  return {
    // One line per path, so that diffs between revisions are readable.
    text: json.replaceAll('},"/', '},\n"/'),
    kept: `the ${count} that are tools, without responses and examples`,
  }
}

function buildDocument(openApi: OpenApi, exposed: readonly ToolOperation[]): JsonObject {
  const { root, version } = openApi
  const schemas = new Schemas(root, '#/components/schemas/')
  const converted = exposed.map(({ parameters }) =>
    parameters.map((each) => JSON.stringify(buildParameter(root, each, schemas))),
  )
  // GitHub's operations share a few parameters with long descriptions.
  const repeated = [...Map.groupBy(converted.flat(), (json) => json)].filter(
    ([, uses]) => uses.length > 1,
  )
  const shared = new Map(repeated.map(([json], at) => [json, `p${at}`]))
  const paths: Record<string, Record<string, unknown>> = {}
  for (const [at, operation] of exposed.entries()) {
    const { body, method, name, path, value } = operation
    const url = serverPath(root, operation)
    const kept = {
      operationId: name,
      summary: textIn(value, 'summary') || undefined,
      description: textIn(value, 'description') || undefined,
      servers: url === '' ? undefined : [{ url }],
      parameters: converted[at]?.map((json): unknown =>
        shared.has(json)
          ? { $ref: `#/components/parameters/${shared.get(json)}` }
          : JSON.parse(json),
      ),
      requestBody:
        body === null
          ? undefined
          : {
              required: body.required,
              content: {
                [body.type]: { schema: schemas.convert(body.schema), encoding: body.encoding },
              },
            },
    }
    const item = (paths[path] ??= {})
    if ([...METHODS, 'query'].includes(method.toLowerCase())) item[method.toLowerCase()] = kept
    else
      item['additionalOperations'] = { ...asObject(item['additionalOperations']), [method]: kept }
  }
  const schemes = Object.entries(asObject(getOwnMember(root['components'], 'securitySchemes')))
  return {
    openapi: version === '3.2' ? '3.2.0' : '3.1.0',
    info: { title: textIn(root['info'], 'title'), version: textIn(root['info'], 'version') },
    paths,
    components: {
      parameters: Object.fromEntries([...shared].map(([json, name]) => [name, JSON.parse(json)])),
      schemas: runToEnd(schemas.definitions()),
      securitySchemes: Object.fromEntries(schemes.map(([name, each]) => [name, deref(root, each)])),
    },
    [OTHERS]: findNeighbors(openApi, exposed),
  }
}

function buildParameter(root: JsonObject, parameter: JsonObject, schemas: Schemas): JsonObject {
  const { name, in: place, description, required, style, explode, schema } = parameter
  const [type, media] = listMedia(root, parameter)[0] ?? []
  const described =
    type === undefined
      ? { schema: schemas.convert(schema) }
      : {
          content: {
            [type]: { schema: schemas.convert(media?.['schema']), encoding: media?.['encoding'] },
          },
        }
  return {
    name,
    in: place,
    description,
    required,
    style,
    explode,
    'x-catch-all': parameter['x-catch-all'] ?? getOwnMember(schema, 'x-catch-all'),
    ...described,
  }
}

/** The other operations whose paths the arguments of a tool could spell. Gateways refuse such arguments. */
function findNeighbors(openApi: OpenApi, exposed: readonly ToolOperation[]): readonly string[] {
  const lines = new Set(exposed.flatMap(operationLines))
  const startOf = (line: string): string => line.replace(/\{.*/s, '').toLowerCase()
  const starts = [...new Set([...lines].filter((line) => line.includes('{')).map(startOf))]
  return allOperations(openApi).filter((line) => {
    const own = startOf(line)
    const overlaps = (start: string): boolean =>
      own.startsWith(start) || (line.includes('{') && start.startsWith(own))
    return !lines.has(line) && starts.some(overlaps)
  })
}

import { z } from 'zod'
import { ROLES } from '../../../shared/definitions/consumers/access.ts'
import { defaultsSpecSchema } from '../../../shared/definitions/defaults.ts'
import { KIND_NAMES } from '../../../shared/definitions/kinds.ts'
import { SPEC_SCHEMAS } from '../../../shared/definitions/spec-schemas.ts'
import { ERROR_CODES, type ErrorCode } from '../../../shared/errors.ts'
import { VERSION } from '../../../shared/version.ts'
import { missingRight, type Need } from '../../access/rights.ts'
import { NODE_EXTENSIONS } from '../extensions.ts'
import { CONSUMER_OPERATIONS } from './consumer-operations.ts'
import { DEFINITION_OPERATIONS } from './definition-operations.ts'
import { GATEWAY_OPERATIONS } from './gateway-operations.ts'
import { NODE_OPERATIONS } from './node-operations.ts'
import type { Content, Operation, Operations } from './operation.ts'
import { DEFINITION_INPUTS, DEFINITIONS, problemSchema } from './schemas.ts'

/** Every call that is described. */
const OPERATIONS: Operations = {
  ...DEFINITION_OPERATIONS,
  ...CONSUMER_OPERATIONS,
  ...GATEWAY_OPERATIONS,
  ...Object.fromEntries(
    NODE_EXTENSIONS.flatMap(({ operations = {} }) => Object.entries(operations)),
  ),
  ...NODE_OPERATIONS,
}

/** What OpenAPI calls a schema object. */
type JsonSchema = Readonly<Record<string, unknown>>

/** An OpenAPI document, as far as our own code reads it. */
export type OpenApi = {
  readonly openapi: string
  readonly paths: Readonly<Record<string, Readonly<Record<string, object>>>>
  readonly components: { readonly schemas: Readonly<Record<string, JsonSchema>> }
}

/** One method of a call, and what it needs. */
export type DescribedCall = {
  readonly path: string
  /** In lower case. */
  readonly method: string
  /** As `callName` has it. */
  readonly name: string
  readonly need: Need
}

/** The API of a node as OpenAPI 3.1, made from the schemas that check what comes in. Calls that nobody has described are left out. */
export function openApi(calls: readonly DescribedCall[]): OpenApi {
  const components = new Components()
  const paths: Record<string, Record<string, object>> = {}
  for (const { path, method, name, need } of calls) {
    const operation = OPERATIONS[name]
    if (operation === undefined) continue
    paths[path] = { ...paths[path], [method]: operationObject(components, path, operation, need) }
  }
  return {
    openapi: '3.1.0',
    ...HEAD,
    paths,
    components: { ...SECURITY, schemas: components.schemas() },
  }
}

const HEAD = {
  info: {
    title: 'Raftway control plane',
    version: VERSION,
    license: { name: 'Apache-2.0', identifier: 'Apache-2.0' },
    description:
      'Any node takes any call. `Raftway-Revision` in each response says which revision the node had. ' +
      'With `--auth off` nobody needs a token.',
  },
  security: [{ token: [] }, { certificate: [] }],
}

const SECURITY = {
  securitySchemes: {
    token: { type: 'http', scheme: 'bearer', description: 'Made by `raftway token create`.' },
    certificate: { type: 'mutualTLS', description: 'Of a node or gateway of the cluster.' },
  },
}

/** Schemas by name: each stands once in the document, however often it is used. */
class Components {
  readonly #registry = z.registry<{ id: string }>()

  constructor() {
    this.#registry.add(problemSchema, { id: 'Problem' })
    for (const [name, options] of Object.entries(defaultsSpecSchema.shape.plugins.unwrap().shape)) {
      this.#registry.add(options.unwrap(), { id: `plugin.${name}` })
    }
    for (const kind of KIND_NAMES) {
      this.#registry.add(SPEC_SCHEMAS[kind], { id: `${kind}Spec` })
      this.#registry.add(DEFINITIONS[kind], { id: kind })
      this.#registry.add(DEFINITION_INPUTS[kind], { id: `${kind}Input` })
    }
  }

  /** A reference to the schema, under this name unless it has one. */
  refer(schema: z.ZodType, id: string): JsonSchema {
    if (!this.#registry.has(schema)) this.#registry.add(schema, { id })
    return { $ref: uriOf(this.#registry.get(schema)?.id ?? id) }
  }

  schemas(): Readonly<Record<string, JsonSchema>> {
    const { schemas } = z.toJSONSchema(this.#registry, { ...HOW, uri: uriOf })
    const plain = Object.entries(schemas).map(([id, given]) => {
      const { $id: _, $schema: __, id: ___, ...schema } = given
      return [id, schema] as const
    })
    return Object.fromEntries(plain)
  }
}

const HOW = { io: 'input', unrepresentable: 'any' } as const

function uriOf(id: string): string {
  return `#/components/schemas/${id}`
}

function operationObject(
  components: Components,
  path: string,
  operation: Operation,
  need: Need,
): object {
  const { id, summary, tag, query = {}, headers = {}, body } = operation
  const inPath = [...path.matchAll(/\{(\w+)\}/g)].map(([, name = '']) =>
    parameter('path', name, z.string()),
  )
  const parameters = [
    ...inPath,
    ...Object.entries(query).map(([name, schema]) => parameter('query', name, schema)),
    ...Object.entries(headers).map(([name, schema]) => parameter('header', name, schema)),
  ]
  const name = id.charAt(0).toUpperCase() + id.slice(1)
  return {
    operationId: id,
    summary,
    tags: [tag],
    description: whoMay(need),
    ...(need === 'open' ? { security: [] } : {}),
    ...(parameters.length === 0 ? {} : { parameters }),
    ...(body === undefined ? {} : { requestBody: bodyObject(components, body, name) }),
    responses: {
      ...errorResponses(operation.errors ?? []),
      ...Object.fromEntries(
        Object.entries(operation.answers).map(([status, content]) => [
          status,
          responseObject(components, content, `${name}${status < '300' ? 'Answer' : status}`),
        ]),
      ),
      default: problemResponse('Any other error.'),
    },
  }
}

/** The roles whose tokens are good for a call. */
function whoMay(need: Need): string {
  if (need === 'open') return 'Needs no token.'
  const roles = ROLES.filter((role) => missingRight({ role, kinds: null }, need) === null)
  return `For tokens of role ${roles.join(', ')}.`
}

function parameter(place: 'path' | 'query' | 'header', name: string, given: z.ZodType): object {
  const { $schema: _, description, ...schema } = z.toJSONSchema(given, HOW)
  return {
    name,
    in: place,
    ...(given.isOptional() ? {} : { required: true }),
    ...(description === undefined ? {} : { description }),
    schema,
  }
}

function bodyObject(components: Components, body: z.ZodType, name: string): object {
  const isOptional = body instanceof z.ZodOptional
  const schema = isOptional ? (body.unwrap() as z.ZodType) : body
  return {
    required: !isOptional,
    content: { 'application/json': { schema: components.refer(schema, `${name}Body`) } },
  }
}

function responseObject(components: Components, content: Content, name: string): object {
  if (content === null) return { description: 'Nothing more to say.' }
  if (content instanceof z.ZodType) {
    const schema = components.refer(content, name)
    return { description: 'Done.', content: { 'application/json': { schema } } }
  }
  const { type, schema } = content
  const described = schema === undefined ? {} : { schema: components.refer(schema, name) }
  const types = [type].flat().map((each) => [each, described] as const)
  return { description: 'Done.', content: Object.fromEntries(types) }
}

/** One response for each status that the codes have. */
function errorResponses(codes: readonly ErrorCode[]): Readonly<Record<string, object>> {
  const byStatus = Map.groupBy(codes, (code) => ERROR_CODES[code].status)
  return Object.fromEntries(
    [...byStatus].map(([status, same]) => [
      status,
      problemResponse(same.map((code) => `\`${code}\`: ${ERROR_CODES[code].title}.`).join(' ')),
    ]),
  )
}

function problemResponse(description: string): object {
  const schema = { $ref: uriOf('Problem') }
  return { description, content: { 'application/problem+json': { schema } } }
}

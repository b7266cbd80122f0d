// Validates the responses of nodes against their own OpenAPI document.
import { inject } from 'vitest'
import { z } from 'zod'
import type { Reply } from './api-client.ts'

type Operation = {
  readonly requestBody?: {
    readonly content: { readonly 'application/json': { readonly schema: object } }
  }
  readonly responses: Readonly<
    Record<string, { readonly content?: Readonly<Record<string, { readonly schema?: object }>> }>
  >
}

// The shared document lacks the options of the test plugins.
const { paths, components } = process.env['RAFTWAY_PLUGINS']
  ? await (await import('./openapi-setup.ts')).describeCalls()
  : inject('openApi')
const templates = Object.keys(paths).map((path) => ({
  path,
  pattern: new RegExp(`^${path.replace(/\{\w+\}/g, '[^/]+')}$`),
}))

let validators: Readonly<Record<string, z.ZodType>> | null = null

/** What a test has sent. */
type Sent = { readonly method: string; readonly path: string; readonly json?: unknown }

/**
 * Throws unless a response of a node is described: its status, its content type, and all of its members. A request body that the node
 * accepted must be described as well.
 */
export function checkReply({ method, path: target, json }: Sent, reply: Reply): void {
  // Not every response comes from a node.
  if (reply.headers['raftway-revision'] === undefined || method === 'HEAD') return
  const { status, headers, text, body } = reply
  const [path = ''] = target.split('?')
  const operation = operationOf(path, method)
  const what = `${method} ${path}: ${status}`
  const response = operation?.responses[status] ?? (status >= 400 ? PROBLEM : undefined)
  if (response === undefined) throw new Error(`${what} is not described`)
  const type = String(headers['content-type'] ?? '').replace(/;.*/, '')
  const isEmpty = response.content === undefined && text === ''
  const content = response.content?.[type]
  if (content === undefined && !isEmpty) throw new Error(`${what} is not described as ${type}`)
  if (content?.schema !== undefined) check(content.schema, body, what)
  const taken = operation?.requestBody?.content['application/json'].schema
  if (status < 300 && json !== undefined && taken !== undefined)
    check(taken, json, `${what}, the body`)
}

/** Validates a line of a watch in the same way. */
export function checkLine(line: unknown): void {
  check(WATCH_LINE, line, 'GET /v1/watch')
}

const WATCH_LINE = { $ref: '#/components/schemas/WatchAnswer' }
const PROBLEM: Operation['responses'][string] = {
  content: { 'application/problem+json': { schema: { $ref: '#/components/schemas/Problem' } } },
}

function operationOf(path: string, method: string): Operation | undefined {
  const known = templates.find(({ pattern }) => pattern.test(path))
  if (known === undefined) return undefined
  // `document.ts` guarantees this shape.
  return paths[known.path]?.[method.toLowerCase()] as Operation | undefined
}

function check(schema: object, value: unknown, what: string): void {
  validators ??= compileValidators()
  const { error } = (validators[JSON.stringify(schema)] ?? z.never()).safeParse(value)
  if (error === undefined) return
  const issues = z.prettifyError(error)
  throw new Error(
    `${what} is not as GET /openapi.json has it:\n${issues}\n${JSON.stringify(value)}`,
  )
}

/** Returns a validator for each schema, by its JSON. They are converted together, so that they share the large components. */
function compileValidators(): Readonly<Record<string, z.ZodType>> {
  const operations = Object.values(paths).flatMap((path) => Object.values(path) as Operation[])
  const messages = operations.flatMap(({ requestBody, responses }) => [
    requestBody,
    ...Object.values(responses),
  ])
  const contents = [PROBLEM, ...messages].flatMap((message) =>
    Object.values<{ schema?: object }>(message?.content ?? {}),
  )
  const schemas = [WATCH_LINE, ...contents.flatMap(({ schema }) => schema ?? [])]
  const properties = Object.fromEntries(schemas.map((schema) => [JSON.stringify(schema), schema]))
  const all = {
    type: 'object',
    properties,
    required: Object.keys(properties),
    $defs: components.schemas,
  }
  const text = JSON.stringify(all, (name, value: unknown) => {
    if (typeof value !== 'string') return value
    if (name === '$ref') return value.replace('#/components/schemas/', '#/$defs/')
    // JSON Schema reads patterns with Unicode classes, and zod 4.6 does not.
    const isUnicode = name === 'pattern' && value.includes('\\p{')
    return isUnicode || name === 'description' ? undefined : value
  })
  return (z.fromJSONSchema(JSON.parse(text)) as z.ZodObject).shape
}

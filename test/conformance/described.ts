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

const { paths, components } = inject('openApi')
const templates = Object.keys(paths).map((path) => ({
  path,
  pattern: new RegExp(`^${path.replace(/\{\w+\}/g, '[^/]+')}$`),
}))

// The definitions, where a standalone JSON Schema expects them.
const DEFINITIONS: unknown = JSON.parse(
  inDefinitions(JSON.stringify(components.schemas)),
  // JSON Schema reads patterns with Unicode classes, and zod 4.6 does not.
  (name, value: unknown) =>
    name === 'pattern' && typeof value === 'string' && value.includes('\\p{') ? undefined : value,
)
const read = new Map<string, z.ZodType>()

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
  check({ $ref: '#/components/schemas/WatchAnswer' }, line, 'GET /v1/watch')
}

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
  const key = inDefinitions(JSON.stringify(schema))
  let checked = read.get(key)
  if (checked === undefined) {
    checked = z.fromJSONSchema({ ...JSON.parse(key), $defs: DEFINITIONS })
    read.set(key, checked)
  }
  const { error } = checked.safeParse(value)
  if (error === undefined) return
  const issues = z.prettifyError(error)
  throw new Error(
    `${what} is not as GET /openapi.json has it:\n${issues}\n${JSON.stringify(value)}`,
  )
}

function inDefinitions(text: string): string {
  return text.replaceAll('"#/components/schemas/', '"#/$defs/')
}

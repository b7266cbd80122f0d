import type { DescField, DescMessage, DescMethod, DescService, Registry } from '@bufbuild/protobuf'
import { assert, BoundedMap, describeError, getOrCreate, ISSUES_MAX, suggest } from 'raftway/util'
import { bundledRegistry, readDescriptors } from './descriptors.ts'
import { FIELD_MASK, findFieldPath, nestedMessage, scalarOf } from './fields.ts'
import {
  compareTemplates,
  matchTemplate,
  parseTemplate,
  type PathTemplate,
} from './path-template.ts'
import { protobuf } from './library.ts'

/** One way to call a gRPC method. */
export type Binding = {
  readonly method: DescMethod
  /** `*`: any. */
  readonly httpMethod: string
  readonly template: PathTemplate
  /** For each variable of the template, the fields that lead to its value. */
  readonly variables: readonly (readonly DescField[])[]
  /** The fields that lead to the request body. Empty: it is the whole message. Null: there is none. */
  readonly body: readonly DescField[] | null
  /** The same for the response. */
  readonly responseBody: readonly DescField[]
  /** The mask that a PATCH gets from the keys of its body. */
  readonly updateMask: DescField | null
}

/** The bindings of a route, by the verb of their template, in the order of matching. */
export type Rules = {
  readonly registry: Registry
  readonly byVerb: ReadonlyMap<string, readonly Binding[]>
}

/** A binding with the encoded values of its variables. */
export type Match = { readonly binding: Binding; readonly values: readonly string[] }

type Options = { readonly descriptors: string; readonly services?: readonly string[] | undefined }
type OptionIssue = { readonly path: readonly (string | number)[]; readonly message: string }
type Compiled = Rules | { readonly issues: readonly OptionIssue[] }

/** The JSON of `google.api.HttpRule`. */
type HttpRule = Partial<Record<(typeof METHODS)[number] | 'body' | 'responseBody', string>> & {
  readonly custom?: { readonly kind?: string; readonly path?: string }
  readonly additionalBindings?: readonly HttpRule[]
}

const METHODS = ['get', 'put', 'post', 'delete', 'patch'] as const
/** HTTP rules in the chosen services of `grpc-json`, including additional bindings. @limit Other plugins */
const GRPC_RULES_MAX = 5_000
/** Characters in the path, the `body` or the `response_body` of such a rule. @limit Other plugins */
const GRPC_RULE_CHARS_MAX = 512
/** Each unknown service is compared with all others, so only this many are reported. */
const UNKNOWN_SERVICES_MAX = 3
/** A service that is not among the first ones is not suggested. */
const SUGGESTED_MAX = 100
/** The field number of the method option `google.api.http`. */
const HTTP_OPTION = 72_295_728

/** A definition is validated several times, and its routes share their descriptors. */
const REGISTRIES = new BoundedMap<string, ReturnType<typeof readDescriptors>>(4)

/** Reads the HTTP rules of the chosen services. The paths of issues are relative to the options. */
export function compileRules({ descriptors, services }: Options): Compiled {
  const registry = REGISTRIES.get(descriptors) ?? readDescriptors(descriptors)
  REGISTRIES.set(descriptors, registry)
  if (typeof registry === 'string')
    return { issues: [{ path: ['descriptors'], message: registry }] }
  const all = [...registry].filter((type) => type.kind === 'service')
  const issues = checkServices(services ?? [], all)
  const chosen = new Set(services)
  const problems: string[] = []
  const bindings = all
    .filter(({ typeName }) => services === undefined || chosen.has(typeName))
    .flatMap(({ methods }) => methods.flatMap((method) => listBindings(method, problems)))
  if (bindings.length > GRPC_RULES_MAX) {
    const message = `has more than ${GRPC_RULES_MAX} HTTP rules (GRPC_RULES_MAX): choose some services in \`services\``
    return { issues: [{ path: ['descriptors'], message }] }
  }
  bindings.sort(compareBindings)
  if (bindings.length + issues.length + problems.length === 0)
    problems.push(
      'has no method with an HTTP rule: add `option (google.api.http) = { get: "/PATH" };` to one, and create the file again',
    )
  for (const message of [...problems, ...findConflicts(bindings)])
    issues.push({ path: ['descriptors'], message })
  if (issues.length > 0) return { issues: issues.slice(0, ISSUES_MAX) }
  return { registry, byVerb: Map.groupBy(bindings, ({ template }) => template.verb) }
}

/** Finds the binding for a request. If there is none, returns the methods that the path has. */
export function matchRules({ byVerb }: Rules, method: string, path: string): Match | string[] {
  const colon = path.lastIndexOf(':')
  // A colon starts a verb only if a rule for this path has it. Otherwise it is part of a value, as in `urn:isbn:1`.
  for (const verb of colon < 0 ? [''] : [path.slice(colon), '']) {
    const segments = path.slice(1, path.length - verb.length).split('/')
    const allowed: string[] = []
    for (const binding of byVerb.get(verb) ?? []) {
      const values = matchTemplate(binding.template, segments)
      if (values === null) continue
      if (binding.httpMethod === method || binding.httpMethod === '*') return { binding, values }
      allowed.push(binding.httpMethod)
    }
    if (allowed.length > 0) return [...new Set(allowed)]
  }
  return []
}

function compareBindings(a: Binding, b: Binding): number {
  const byPath = compareTemplates(a.template, b.template)
  return byPath || Number(a.httpMethod === '*') - Number(b.httpMethod === '*')
}

function checkServices(services: readonly string[], all: readonly DescService[]): OptionIssue[] {
  const names = all.map(({ typeName }) => typeName)
  const known = new Set(names)
  const unknown = [...services.entries()].filter(([, name]) => !known.has(name))
  return unknown.slice(0, UNKNOWN_SERVICES_MAX).map(([at, name]) => {
    const meant =
      names.find((each) => each.endsWith(`.${name}`)) ??
      suggest(name, names.slice(0, SUGGESTED_MAX))
    const remedy = meant ? `write ${meant}` : `it has ${names.slice(0, 10).join(', ') || 'none'}`
    return { path: ['services', at], message: `is not a service in descriptors: ${remedy}` }
  })
}

function listBindings(method: DescMethod, problems: string[]): readonly Binding[] {
  const report = (problem: string): readonly Binding[] => {
    problems.push(
      `has an invalid rule for ${fullName(method)}: ${problem}. Correct the .proto file and run protoc or buf again, or leave the service out of \`services\``,
    )
    return []
  }
  try {
    const rule = readRule(method)
    return (rule === null ? [] : [rule, ...(rule.additionalBindings ?? [])]).flatMap((each) => {
      if (each !== rule && each.additionalBindings !== undefined)
        return report('additional_bindings cannot be nested')
      const binding = compileBinding(method, each)
      return typeof binding === 'string' ? report(binding) : [binding]
    })
  } catch (error) {
    return report(describeError(error))
  }
}

/** Reads the option with the bundled HttpRule, whose shape is known. Throws if it is damaged. */
function readRule({ proto }: DescMethod): HttpRule | null {
  const parts = proto.options?.$unknown?.filter(({ no }) => no === HTTP_OPTION) ?? []
  if (parts.length === 0) return null
  const type = bundledRegistry().getMessage('google.api.HttpRule')
  assert(type !== undefined, 'HttpRule is bundled')
  const { BinaryReader, fromBinary, toJson } = protobuf()
  // `option (google.api.http).get = …` writes each member separately.
  const bytes = Buffer.concat(parts.map(({ data }) => new BinaryReader(data).bytes()))
  return toJson(type, fromBinary(type, bytes)) as HttpRule
}

function compileBinding(method: DescMethod, rule: HttpRule): Binding | string {
  const { input, output } = method
  const standard = METHODS.find((name) => rule[name] !== undefined)
  const httpMethod = (standard ?? rule.custom?.kind ?? '').toUpperCase()
  if (!/^(?:[A-Z-]+|\*)$/.test(httpMethod)) return 'it has no HTTP method'
  const path = (standard === undefined ? rule.custom?.path : rule[standard]) ?? ''
  if ([path, rule.body, rule.responseBody].some((text = '') => text.length > GRPC_RULE_CHARS_MAX))
    return `it has a path of more than ${GRPC_RULE_CHARS_MAX} characters (GRPC_RULE_CHARS_MAX)`
  const template = parseTemplate(path)
  if (typeof template === 'string') return `the path "${path}" ${template}`
  const variables = []
  for (const { name } of template.variables) {
    const fields = findFieldPath(input, name)
    if (fields === null) return `the variable {${name}} is not a field of ${input.typeName}`
    if (!fitsInPath(fields.at(-1))) return `the variable {${name}} is a list, a map or a message`
    variables.push(fields)
  }
  const body = rule.body === undefined ? null : findPart(input, rule.body)
  if (body === null && rule.body !== undefined)
    return `the body "${rule.body}" is not a field of ${input.typeName}`
  const responseBody = findPart(output, rule.responseBody ?? '*')
  if (responseBody === null)
    return `the response_body "${rule.responseBody}" is not a field of ${output.typeName}`
  const updateMask = httpMethod === 'PATCH' ? findUpdateMask(input, body?.at(-1)) : null
  return { method, httpMethod, template, variables, body, responseBody, updateMask }
}

function findPart(message: DescMessage, path: string): readonly DescField[] | null {
  return path === '*' ? [] : findFieldPath(message, path)
}

function fitsInPath(field: DescField | undefined): boolean {
  if (field?.fieldKind !== 'message')
    return field?.fieldKind === 'scalar' || field?.fieldKind === 'enum'
  const isTime = /^google\.protobuf\.(?:Timestamp|Duration)$/.test(field.message.typeName)
  return isTime || scalarOf(field) !== undefined
}

/** As in grpc-gateway, the request's only mask. Among several, `update_mask`. */
function findUpdateMask(input: DescMessage, body: DescField | undefined): DescField | null {
  if (body === undefined || nestedMessage(body) === null) return null
  return getOrCreate(UPDATE_MASKS, input, findMask)
}

const UPDATE_MASKS = new WeakMap<DescMessage, DescField | null>()

function findMask({ fields }: DescMessage): DescField | null {
  const masks = fields.filter(
    (field) => field.fieldKind === 'message' && field.message.typeName === FIELD_MASK,
  )
  return masks.find(({ name }) => masks.length === 1 || name === 'update_mask') ?? null
}

function findConflicts(bindings: readonly Binding[]): readonly string[] {
  const byRequest = Map.groupBy(bindings, describeRequest)
  return [...byRequest]
    .filter(([, same]) => same.length > 1)
    .map(
      ([request, same]) =>
        `has several rules for ${request}, in ${same
          .slice(0, 10)
          .map(({ method }) => fullName(method))
          .join(
            ' and ',
          )}: change a path and run protoc or buf again, or choose one service in \`services\``,
    )
}

/** Describes each rule that ends with `**`, and loses paths to one that only adds variables to it. */
export function findOverlaps({ byVerb }: Rules): readonly string[] {
  const methods = new Map(
    [...byVerb.values()].flat().map((each) => [describeRequest(each), each.method]),
  )
  const overlaps = [...methods].flatMap(([request, method]) => {
    const shorter = request.replace(/(?<=\*\*)(?:\/\*)+(?=:|$)/, '')
    const other = methods.get(shorter) ?? method
    if (other === method) return []
    return `has overlapping rules in ${fullName(other)} and ${fullName(method)}, ${shorter} and ${request}; the second wins wherever both match`
  })
  return overlaps.slice(0, ISSUES_MAX)
}

function describeRequest({ httpMethod, template }: Binding): string {
  return `${httpMethod} /${template.segments.join('/')}${template.verb}`
}

/** Returns the path of a gRPC method, without its first slash. */
export function fullName({ parent, name }: DescMethod): string {
  return `${parent.typeName}/${name}`
}

import { parseDefinition } from '#shared/definitions/parse.ts'
import { getOrCreate } from '#shared/base/get-or-create.ts'
import type { CheckResult } from '#shared/definitions/issues.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { referencedKeys } from '#shared/routing/groups/references.ts'
import { createsConsumers } from '#shared/definitions/plugin-uses.ts'
import type { Objects, RoutePlugins } from '../objects.ts'
import { Fault, uniqueName, type Output } from './output.ts'
import { readSecretValue } from './references.ts'

/** Plugins by name, with their options. */
export type Plugins = Readonly<Record<string, unknown>>

/** `files` reads the gateway's pod. Scripts are code, which namespaces must not run in a shared gateway. */
const OPERATORS_ONLY = ['files', 'script']

/** Why the options are invalid, or null. They do not depend on other objects, and validating them may take milliseconds. */
const CHECKED = new WeakMap<RoutePlugins, string | null>()

/** Returns an API with only the plugins of a RoutePlugins, to validate them. */
export function toApi({ spec }: RoutePlugins): Readonly<Record<'kind' | 'name' | 'spec', unknown>> {
  return { kind: 'Api', name: 'plugins', spec: { plugins: spec?.plugins, routes: [{ path: '/' }] } }
}

/** Records the result of validating `toApi(object)`, so that a translation does not compile its documents. */
export function rememberCheck(object: RoutePlugins, checked: CheckResult<unknown>): void {
  CHECKED.set(object, describeIssues(checked))
}

function describeIssues(checked: CheckResult<unknown>): string | null {
  if (checked.ok) return null
  return checked.issues.map(({ path, message }) => `${path} ${message}`).join('; ')
}

/**
 * Reads the plugins of a RoutePlugins. The controller may use every definition, so a namespace must not borrow its rights: `{secret: NAME}`
 * means the key `value` of a Secret in the same namespace, and references to other definitions are refused.
 */
export function resolvePlugins(
  objects: Objects,
  output: Output,
  namespace: string,
  name: string,
): Plugins | Fault {
  const object = objects.RoutePlugins.get(`${namespace}/${name}`)
  if (object === undefined)
    return new Fault('BackendNotFound', `the RoutePlugins ${namespace}/${name} does not exist`)
  const invalid = (message: string): Fault =>
    new Fault('UnsupportedValue', `the RoutePlugins ${name} is invalid: ${message}`)
  const given = object.spec?.plugins
  if (given === undefined) return invalid('spec.plugins is required')
  const fault = getOrCreate(CHECKED, object, () => describeIssues(parseDefinition(toApi(object))))
  if (fault !== null) return invalid(fault)
  const secrets = new Map<string, string>()
  const secretName = (own: string): string => {
    const mapped = uniqueName(`${namespace}.${own}`, 'Secret')
    secrets.set(mapped, own)
    return mapped
  }
  const plugins = JSON.parse(JSON.stringify(given), (key, value: unknown) => {
    if (typeof value !== 'string') return value
    if (key === 'secret') return secretName(value)
    // Namespaces must not use up each other's limits.
    if (key === 'bucket') return uniqueName(`${namespace}.${value}`, 'bucket')
    return value.replaceAll(
      /\{\{\s*secret\.([a-z0-9.-]+)\s*\}\}/g,
      (_all, own: string) => `{{secret.${secretName(own)}}}`,
    )
  }) as Plugins // The schema has accepted an object.
  const api = {
    kind: 'Api',
    name,
    spec: { plugins, routes: [{ path: '/' }] },
  } as DefinitionInput & { kind: 'Api' } // As above.
  const foreign = referencedKeys(api).find(
    (key) => !key.startsWith('Secret/') || !secrets.has(key.slice('Secret/'.length)),
  )
  if (foreign !== undefined)
    return invalid(`it refers to ${foreign}, which is outside its namespace`)
  if (createsConsumers(api)) return invalid('it would create Consumers')
  const { aws } = api.spec.plugins?.['upstream-auth'] || {}
  if (aws !== undefined && aws.accessKeyId === undefined)
    return invalid(
      'upstream-auth.aws needs accessKeyId: the credentials of the gateway are not available',
    )
  const refused = OPERATORS_ONLY.find((each) => Object.hasOwn(plugins, each))
  if (refused !== undefined)
    return invalid(`the plugin ${refused} is not available on Kubernetes routes`)
  for (const [mapped, own] of secrets) {
    const value = readSecretValue(
      objects.Secret.get(`${namespace}/${own}`) ?? { metadata: { name: own } },
      'value',
    )
    if (value === '') return invalid(`it needs the key "value" of the Secret ${namespace}/${own}`)
    output.addShared('Secret', mapped, { value })
  }
  return plugins
}

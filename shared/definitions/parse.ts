import type { z } from 'zod'
import { canonical } from '../text/canonical-json.ts'
import { describeError, type Issue } from '../base/errors.ts'
import { DEFINITION_BYTES_MAX, ISSUES_MAX, NAME_CHARS_MAX } from '../base/bounds.ts'
import { findRuleIssues } from '../registry/custom-kinds.ts'
import { runToEnd } from '../base/steps.ts'
import { suggest, unknownField } from '../text/suggest.ts'
import { isObject } from '../text/json.ts'
import { boundsIssue } from './bounds.ts'
import { labelsSchema, nameSchema } from '../schemas/common.ts'
import { placeOfField } from './field-paths.ts'
import { managedFieldsOf, managerOf, withoutManaged } from './managed.ts'
import { findSecretUses } from './secrets/secret-uses.ts'
import { isSealed } from './secrets/secret-values.ts'
import { check, type CheckResult } from './issues.ts'
import type { KindSpec } from '../registry/kind-spec.ts'
import {
  kindNames,
  kindSpecs,
  type Definition,
  type DefinitionInput,
  type Kind,
  isOwnedByTeams,
  SHARED_KINDS,
  toDefinitionInput,
} from './kinds.ts'
import { specSchemas } from './spec-schemas.ts'
import { documentIssues } from './document-issues.ts'
import { rememberInput } from './text.ts'
import { DEFAULT_TEAM } from './ownership.ts'
import { ownerSchema, sharedWithSchema } from './team.ts'

const MEMBERS = ['kind', 'name', 'team', 'sharedWith', 'labels', 'spec']
const NEEDED_MEMBERS = ['kind', 'name', 'spec']
/** Members that exports contain, so that an export can be applied unchanged. */
const IGNORED_MEMBERS = ['revision', 'createdRevision']

/** Like `parseDefinitionInSteps`, without yielding. */
export function parseDefinition(input: unknown, at = ''): CheckResult<DefinitionInput> {
  return runToEnd(parseDefinitionInSteps(input, at))
}

/**
 * Validates one untrusted definition, from any source: structure, types, bounds. **Never throws.** The compiler checks references between definitions. Yields
 * while it checks embedded documents and JSON Schemas, which may take seconds.
 *
 * Reports up to ISSUES_MAX issues, with paths below `at` (such as `operations.3`). The result is canonical. It may
 * share parts of `input`, so the caller must not change `input` any more.
 */
export function* parseDefinitionInSteps(
  input: unknown,
  at = '',
): Generator<undefined, CheckResult<DefinitionInput>> {
  try {
    const excess = boundsIssue(input, at)
    if (excess !== null) return { ok: false, issues: [excess] }
    const parsed = yield* parseBounded(input, at)
    // The rules of plugins may fail on options that their schemas accept. Later, that would affect other definitions too.
    if (parsed.ok) findSecretUses(parsed.value)
    return parsed
  } catch (error) {
    const message = `cannot be validated: ${describeError(error)}`
    return { ok: false, issues: [{ path: at, message }] }
  }
}

function* parseBounded(
  input: unknown,
  at: string,
): Generator<undefined, CheckResult<DefinitionInput>> {
  if (input === null || typeof input !== 'object' || Array.isArray(input)) {
    return notOne(at)
  }
  const given = input as Readonly<Record<string, unknown>>
  if (!NEEDED_MEMBERS.some((member) => member in given)) return notOne(at)
  const issues: Issue[] = []
  const kind = parseKind(given['kind'], at, issues)
  const isFlat = kind !== null && given['spec'] === undefined
  for (const member in given) {
    if (MEMBERS.includes(member) || IGNORED_MEMBERS.includes(member)) continue
    if (member === 'closed' && 'revision' in given) continue
    if (issues.length >= ISSUES_MAX) return { ok: false, issues }
    issues.push({ path: join(at, member), message: strangeWords(member, kind) })
  }
  // A misplaced member is not reported as missing too.
  if (issues.length > 0 && (isFlat || 'metadata' in given)) return { ok: false, issues }
  checkName(given['name'], join(at, 'name'), issues)
  if (given['labels'] !== undefined)
    checkWith(labelsSchema, given['labels'], join(at, 'labels'), issues)
  const spec =
    kind === null ? null : withoutStoredContents(kind, withoutShortForms(kind, given['spec']))
  if (kind !== null) {
    checkOwnership(kind, given, at, issues)
    checkWith(specSchemas()[kind], spec, join(at, 'spec'), issues)
    if (issues.length === 0) issues.push(...findRuleIssues(kind, spec, join(at, 'spec')))
    const found = yield* documentIssues(spec, join(at, 'spec'))
    issues.push(...found.slice(0, ISSUES_MAX - issues.length))
    const { reservedNames, onlyName }: KindSpec = kindSpecs()[kind]
    if (reservedNames?.includes(String(given['name'])) === true) {
      const use = kind === 'Upstream' ? ' for the application of a sidecar' : ''
      issues.push({ path: join(at, 'name'), message: `is reserved${use}: choose another name` })
    }
    if (onlyName !== undefined && given['name'] !== undefined && given['name'] !== onlyName) {
      const message = `must be "${onlyName}": there is one ${kind} for all APIs`
      issues.push({ path: join(at, 'name'), message })
    }
  }
  if (issues.length > 0) return { ok: false, issues }

  // Every member was checked against its schema above.
  const labels = given['labels'] === undefined ? undefined : canonical(given['labels'])
  const value = toDefinitionInput({ ...given, labels, spec: canonical(spec) } as DefinitionInput)
  const text = JSON.stringify(value)
  const { bytesMax = DEFINITION_BYTES_MAX }: KindSpec = kindSpecs()[value.kind]
  // A StagedChange contains a whole definition.
  if (text.length > bytesMax && kind !== 'StagedChange') {
    const bound =
      bytesMax === DEFINITION_BYTES_MAX ? 'DEFINITION_BYTES_MAX' : `the limit for a ${kind}`
    const message = `larger than ${bytesMax} bytes (${bound})`
    return { ok: false, issues: [{ path: at, message }] }
  }
  rememberInput(value, text)
  return { ok: true, value }
}

/** Adds the revisions to a validated definition, in the member order that its hash relies on. */
export function withRevision(
  input: DefinitionInput,
  numbers: { readonly revision: number; readonly createdRevision: number },
): Definition {
  const { revision, createdRevision } = numbers
  return { ...toDefinitionInput(input), revision, createdRevision }
}

function notOne(at: string): { readonly ok: false; readonly issues: readonly Issue[] } {
  const message = 'must be an object with kind, name and spec'
  return { ok: false, issues: [{ path: at, message }] }
}

/** The message for a member that definitions do not have. */
function strangeWords(member: string, kind: Kind | null): string {
  if (member === 'metadata') return 'remove it: name and labels belong next to kind'
  if (member === 'apiVersion') return 'remove it: definitions have no version'
  const place = kind === null ? null : placeOfField(specSchemas()[kind], member)
  if (place === null) return unknownField(member, MEMBERS)
  return `belongs in "${place === '' ? 'spec' : `spec.${place}`}"`
}

function checkOwnership(
  kind: Kind,
  { team, sharedWith, spec }: Readonly<Record<string, unknown>>,
  at: string,
  issues: Issue[],
): void {
  const report = (path: string, message: string) => issues.push({ path: join(at, path), message })
  if (team !== undefined && isOwnedByTeams(kind))
    checkWith(ownerSchema, team, join(at, 'team'), issues)
  else if (team !== undefined && team !== DEFAULT_TEAM)
    report('team', kind === 'Token' ? 'belongs in "spec"' : `remove it: ${kind} concerns all teams`)
  if (sharedWith === undefined) return
  if (SHARED_KINDS.includes(kind))
    checkWith(sharedWithSchema, sharedWith, join(at, 'sharedWith'), issues)
  else report('sharedWith', `remove it: only these kinds can be shared: ${SHARED_KINDS.join(', ')}`)
  const isShared = Array.isArray(sharedWith) && sharedWith.length > 0
  if (kind === 'Secret' && isShared && isObject(spec) && spec['hosts'] === undefined)
    report(
      'spec.hosts',
      'is required with `sharedWith`, or another team could send the Secret to its own server; use [] if it is sent nowhere',
    )
}

function checkName(name: unknown, at: string, issues: Issue[]): void {
  const checked = check(nameSchema, name, at)
  if (checked.ok) return
  const near = typeof name === 'string' && name.length <= NAME_CHARS_MAX ? nearName(name) : ''
  const hint = nameSchema.safeParse(near).success ? `; how about "${near}"?` : ''
  issues.push(...checked.issues.map(({ path, message }) => ({ path, message: message + hint })))
}

function nearName(name: string): string {
  return name
    .replace(/([a-z])([A-Z])/g, '$1-$2')
    .toLowerCase()
    .replace(/[^a-z0-9.]+/g, '-')
    .replace(/^[.-]+|[.-]+$/g, '')
}

function parseKind(kind: unknown, at: string, issues: Issue[]): Kind | null {
  const known = kindNames().find((name) => name === kind)
  if (known !== undefined) return known
  const list = kindNames().join(', ')
  if (kind === undefined) {
    issues.push({ path: join(at, 'kind'), message: `is required: one of ${list}` })
    return null
  }
  const meant = typeof kind === 'string' ? suggest(kind, kindNames()) : null
  const hint = meant === null ? '' : `; did you mean "${meant}"?`
  issues.push({ path: join(at, 'kind'), message: `must be one of ${list}${hint}` })
  return null
}

function checkWith(schema: z.ZodType, value: unknown, at: string, issues: Issue[]): void {
  const checked = check(schema, value, at)
  if (!checked.ok) issues.push(...checked.issues.slice(0, ISSUES_MAX - issues.length))
}

function join(at: string, member: string): string {
  return at === '' ? member : `${at}.${member}`
}

/** The files of a node, and the texts that gateways get, have what the leader has added to a managed definition. It is ignored. */
function withoutStoredContents(kind: Kind, spec: unknown): unknown {
  const definition = { kind, spec }
  if (!isObject(spec) || managerOf(definition) === null) return spec
  const { value, key, status } = managedFieldsOf(definition)
  return isSealed(value ?? key) || status !== undefined ? withoutManaged(definition).spec : spec
}

/**
 * Expands every upstream written as one URL to `{targets: [{url}]}`. Returns the same object if there is none. Stored
 * definitions have only the long form.
 */
function withoutShortForms(kind: Kind, spec: unknown): unknown {
  if ((kind !== 'Api' && kind !== 'Stream') || !isObject(spec)) return spec
  const whole = withUpstream(spec)
  return kind === 'Api'
    ? changed(whole, 'routes', (routes) => each(routes, routeWith))
    : withBranches(whole)
}

function routeWith(route: unknown): unknown {
  if (!isObject(route)) return route
  const own = changed(withUpstream(route), 'mirror', (mirror) =>
    Array.isArray(mirror) ? each(mirror, withUpstream) : withUpstream(mirror),
  )
  return withBranches(own)
}

function withBranches(holder: unknown): unknown {
  return changed(holder, 'split', (split) =>
    changed(split, 'branches', (branches) => each(branches, withUpstream)),
  )
}

/** A text with `:/` is a URL, because names have no colon. */
function withUpstream(holder: unknown): unknown {
  return changed(holder, 'upstream', (upstream) =>
    typeof upstream === 'string' && upstream.includes(':/')
      ? { targets: [{ url: upstream }] }
      : upstream,
  )
}

function each(list: unknown, change: (element: unknown) => unknown): unknown {
  if (!Array.isArray(list)) return list
  const elements = list.map(change)
  return elements.every((element, at) => element === list[at]) ? list : elements
}

function changed(holder: unknown, member: string, change: (value: unknown) => unknown): unknown {
  if (!isObject(holder) || holder[member] === undefined) return holder
  const value = change(holder[member])
  return value === holder[member] ? holder : { ...holder, [member]: value }
}

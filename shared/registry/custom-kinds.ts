// The kinds of operators' extensions. Definitions are stored as they were written, so their schema is applied when they are read.
// Their rules run while nodes apply the log, so a rule that fails must not fail there.
import type { z } from 'zod'
import type { ExtensionKinds, KindRules, KindTarget } from './kind-spec.ts'
import { describeError, type Issue } from '../base/errors.ts'
import { ALL_GROUPS, GROUP_NAME } from '../base/groups.ts'
import { isObject } from '../text/json.ts'

type Rules = Pick<KindRules, 'groups' | 'targets'>
type RuleResult =
  | { readonly ok: true; readonly value: readonly unknown[] }
  | { readonly ok: false; readonly reason: string }

/** What each rule must return a list of. */
const RESULTS = {
  groups: {
    items: 'group names or "*"',
    isItem: (item: unknown) =>
      item === ALL_GROUPS || (typeof item === 'string' && GROUP_NAME.test(item)),
  },
  targets: {
    items: 'objects with path and url',
    isItem: (item: unknown) =>
      isObject(item) && typeof item['path'] === 'string' && typeof item['url'] === 'string',
  },
} as const

const PARSERS = new Map<string, { schema: z.ZodType; parsed: WeakMap<object, unknown> }>()
const UNGUARDED = new Map<string, Rules>()

/** Returns kinds whose rules get the parsed `spec`. If `groups` or `targets` fails, it returns an empty list. */
export function guardKinds(kinds: ExtensionKinds): ExtensionKinds {
  const entries = Object.entries(kinds).map(([kind, given]) => {
    UNGUARDED.set(kind, given)
    const { groups, targets, columns } = given
    const guarded: KindRules = {
      // `runRule` has checked the items.
      ...(groups && { groups: (spec) => runGuarded(kind, 'groups', spec) as readonly string[] }),
      ...(targets && {
        targets: (spec) => runGuarded(kind, 'targets', spec) as readonly KindTarget[],
      }),
      ...(columns && { columns: guardColumns(kind, columns) }),
    }
    return [kind, { ...given, ...guarded }] as const
  })
  return Object.fromEntries(entries)
}

/** Loads the schemas of kinds. Throws if one is not a zod schema. */
export async function loadKindSchemas(kinds: ExtensionKinds): Promise<void> {
  for (const [kind, { schema: load }] of Object.entries(kinds)) {
    const schema = await load()
    if (typeof schema?.safeParse !== 'function')
      throw new Error(`kinds.${kind}: schema must return a zod schema`)
    PARSERS.set(kind, { schema, parsed: new WeakMap() })
  }
}

/** Whether a kind comes from an operator's extension. */
export function isCustomKind(kind: string): boolean {
  return UNGUARDED.has(kind)
}

/** Returns a definition with the defaults and transforms of its schema, if its kind is an operator's. Never throws. */
export function withParsedSpec<T extends { readonly kind: string; readonly spec: unknown }>(
  definition: T,
): T {
  const spec = parseSpec(definition.kind, definition.spec)
  return spec === definition.spec ? definition : { ...definition, spec }
}

/** Returns why the rules of an operator's kind cannot be applied to a `spec` that its schema accepts. */
export function findRuleIssues(kind: string, spec: unknown, path: string): readonly Issue[] {
  if (!isCustomKind(kind)) return []
  if (!isObject(spec) || !isObject(parseSpec(kind, spec)))
    return [{ path, message: 'must be an object' }]
  return (['groups', 'targets'] as const).flatMap((rule) => {
    const result = runRule(kind, rule, spec)
    return result.ok
      ? []
      : { path, message: `${result.reason}: correct the spec, or the extension` }
  })
}

/** A `spec` that another version of the extension has accepted is returned as it is. */
function parseSpec(kind: string, spec: unknown): unknown {
  const parser = PARSERS.get(kind)
  if (parser === undefined || !isObject(spec)) return spec
  const { schema, parsed } = parser
  if (!parsed.has(spec)) {
    try {
      parsed.set(spec, schema.parse(spec))
    } catch {
      parsed.set(spec, spec)
    }
  }
  return parsed.get(spec)
}

function runRule(kind: string, rule: keyof Rules, spec: unknown): RuleResult {
  const run = UNGUARDED.get(kind)?.[rule]
  if (run === undefined) return { ok: true, value: [] }
  const { items, isItem } = RESULTS[rule]
  const subject = `\`${rule}\` of the kind ${kind}`
  try {
    const value: unknown = run(parseSpec(kind, spec) as never) // The rules of a kind accept its spec.
    if (Array.isArray(value) && value.every(isItem)) return { ok: true, value }
    // The result of an async rule is refused, whatever it is.
    if (value instanceof Promise) value.catch(() => {})
    return { ok: false, reason: `${subject} did not return a list of ${items}` }
  } catch (error) {
    return { ok: false, reason: `${subject} threw an error (${describeError(error)})` }
  }
}

function runGuarded(kind: string, rule: keyof Rules, spec: unknown): readonly unknown[] {
  const result = runRule(kind, rule, spec)
  return result.ok ? result.value : []
}

function guardColumns(
  kind: string,
  columns: NonNullable<KindRules['columns']>,
): NonNullable<KindRules['columns']> {
  return Object.fromEntries(
    Object.entries(columns).map(([heading, format]) => [
      heading,
      // The rules of a kind accept its spec.
      (spec, abbreviate) => format(parseSpec(kind, spec) as never, abbreviate),
    ]),
  )
}

import { isLeftAlone, parseKind, type Kind } from '#shared/definitions/kinds.ts'
import type { ArgumentsOf, OptionSpecs } from '#shared/registry/command.ts'
import { readKind } from './parse/kind-argument.ts'
import type { Comparable } from '#shared/definitions/comparable.ts'
import { hasManager } from '#shared/definitions/managed-by.ts'
import { teamOf } from '#shared/definitions/ownership.ts'

/** Options that select definitions. */
export const SELECTION_OPTIONS = {
  kinds: { type: 'string', describe: 'only these kinds: Api,Upstream' },
  team: { type: 'string', isFlagOnly: true, describe: 'only the definitions of this team' },
  label: {
    type: 'list',
    alias: 'l',
    describe: 'only with this label: KEY=VALUE, or KEY; may be repeated',
  },
} as const satisfies OptionSpecs

/** The same options beside `--prune`, where they select what may be deleted. */
export const PRUNE_OPTIONS = {
  prune: {
    type: 'boolean',
    describe:
      'delete definitions that are not in the files, but only of kinds that are; never Consumers and Secrets',
  },
  kinds: {
    type: 'string',
    describe:
      'with --prune: delete only these kinds, which may include Consumer and Secret: Api,Consumer',
  },
  team: {
    type: 'string',
    isFlagOnly: true,
    describe: 'with --prune: only the definitions of this team',
  },
  label: {
    type: 'list',
    alias: 'l',
    describe: 'with --prune: only with this label: KEY=VALUE, or KEY; may be repeated',
  },
} as const satisfies OptionSpecs

export type SelectionArguments = ArgumentsOf<typeof SELECTION_OPTIONS>

/** Whether a definition is selected. */
export type Selection = (definition: Comparable) => boolean

/** Kinds that are usually managed in the cluster, not in files. */
const NOT_FROM_FILES: readonly Kind[] = ['Consumer', 'Secret']

/** Returns the kinds in `--kinds`. Null if the option is missing. Throws UsageError. */
export function parseKinds({
  kinds,
}: Pick<SelectionArguments, 'kinds'>): ReadonlySet<string> | null {
  if (kinds === undefined) return null
  return new Set(kinds.split(',').map((each) => readKind(each.trim())))
}

/** Selects definitions by kind, team and label. Throws UsageError. */
export function parseSelection(args: SelectionArguments): Selection {
  const kinds = parseKinds(args)
  return (definition) => (kinds?.has(definition.kind) ?? true) && isSelected(definition, args)
}

/**
 * Selects what pruning may delete. These are the kinds in `--kinds`, or otherwise the kinds in the files except
 * Consumers and Secrets. All must have the requested team and labels. Teams, Tokens and Revocations are deleted only if `--kinds` names
 * them. Definitions that another program manages are never deleted.
 */
export function prunable(args: SelectionArguments, files: readonly Comparable[]): Selection {
  const named = parseKinds(args)
  const usual = new Set(files.map(({ kind }) => kind))
  return (definition) => {
    const { kind } = definition
    const known = parseKind(kind)
    const isKept = known === null || isLeftAlone(known) || NOT_FROM_FILES.includes(known)
    const isMeant = named === null ? usual.has(kind) && !isKept : named.has(kind)
    return isMeant && !hasManager(definition) && isSelected(definition, args)
  }
}

function isSelected(definition: Comparable, { team, label }: SelectionArguments): boolean {
  return (team === undefined || teamOf(definition) === team) && hasLabels(definition, label)
}

/** Whether something has all the labels of `--label`. */
export function hasLabels(
  { labels = {} }: Pick<Comparable, 'labels'>,
  wanted: readonly string[] = [],
): boolean {
  return wanted.every((text) => {
    const [key = '', value] = text.split(/=(.*)/s)
    return Object.hasOwn(labels, key) && (value === undefined || labels[key] === value)
  })
}

/** Marks a definition that another program writes, such as a controller. The value is the name of that program. */
export const MANAGED_BY_LABEL = 'raftway.dev/managed-by'

/** A definition, as far as labels are concerned. */
export type Labelled = { readonly labels?: Readonly<Record<string, string>> | undefined }

/** Whether another program writes the definition. Pruning, replacing the config, rollbacks, reverts and exports leave it alone. */
export function hasManager(definition: Labelled | null | undefined): boolean {
  return definition?.labels?.[MANAGED_BY_LABEL] !== undefined
}

/**
 * Returns the manager of a definition, or null. `source` is the object to edit instead, such as `HTTPRoute shop/cart`, from the labels
 * `MANAGER/kind`, `MANAGER/namespace` and `MANAGER/name`. It is null if the definition has no single source.
 */
export function managedBy({
  labels = {},
}: Labelled): { readonly manager: string; readonly source: string | null } | null {
  const manager = labels[MANAGED_BY_LABEL]
  if (manager === undefined) return null
  const [kind, namespace, name] = ['kind', 'namespace', 'name'].map(
    (key) => labels[`${manager}/${key}`],
  )
  if (kind === undefined || name === undefined) return { manager, source: null }
  return { manager, source: `${kind} ${namespace === undefined ? '' : `${namespace}/`}${name}` }
}

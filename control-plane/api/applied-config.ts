import { definitionKey } from '#shared/definitions/changes.ts'
import type { Config, ConfigChange } from '#shared/definitions/config-watch.ts'
import type { Definition, Kind } from '#shared/definitions/kinds.ts'
import { withParsedSpec } from '#shared/registry/custom-kinds.ts'
import type { ControlPlane } from '../ports.ts'

type Source = Pick<ControlPlane, 'state' | 'onApplied' | 'onReset'>
type DefinitionName = { readonly kind: Kind; readonly name: string }

/** Returns the config of a node, for extensions. `onError` gets the exceptions of listeners, and `stack` ends all watches. */
export function appliedConfig(
  plane: Source,
  onError: (error: unknown) => void,
  stack: Pick<AsyncDisposableStack, 'defer'>,
): Config {
  return {
    watch(kinds, listener, { deletesOf = [] } = {}) {
      const watched: readonly Kind[] = [...new Set([...kinds, ...deletesOf])].filter(
        (kind) => kind !== 'Consumer',
      )
      /** What the listener knows, so that a snapshot can be reported as a change. */
      const known = new Map<string, DefinitionName & { readonly revision: number }>()

      function notify(written: readonly Definition[], deletes: readonly DefinitionName[]): void {
        for (const { kind, name } of deletes) known.delete(definitionKey(kind, name))
        for (const { kind, name, revision } of written)
          known.set(definitionKey(kind, name), { kind, name, revision })
        const puts = written.filter(({ kind }) => kinds.some((each) => each === kind))
        const change: ConfigChange<Kind> = {
          puts: puts.map(withParsedSpec),
          deletes: deletes.map(({ kind, name }) => ({ kind, name })),
        }
        try {
          if (puts.length > 0 || deletes.length > 0) listener(change as never) // It has only the listener's kinds.
        } catch (error) {
          onError(error)
        }
      }

      function compareState(): void {
        const { state } = plane
        const all = watched.flatMap((kind) => [...state.view(kind)])
        notify(
          all.filter(
            ({ kind, name, revision }) =>
              known.get(definitionKey(kind, name))?.revision !== revision,
          ),
          [...known.values()].filter(({ kind, name }) => state.find(kind, name) === undefined),
        )
      }

      stack.defer(plane.onReset(compareState))
      stack.defer(
        plane.onApplied(({ changes }) => {
          const own = changes.filter((each) =>
            watched.includes((each.op === 'put' ? each.definition : each).kind),
          )
          notify(
            own.flatMap((each) => (each.op === 'put' ? each.definition.value : [])),
            own.filter((each) => each.op === 'delete'),
          )
        }),
      )
      compareState()
    },
  }
}

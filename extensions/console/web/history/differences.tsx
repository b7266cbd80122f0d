import type { ResponseOf } from '#shared/api/contract.ts'
import type { CONFIG } from '#shared/api/config.ts'
import { DefinitionDiff } from '../components/diff.tsx'
import { Waiting } from '../components/notice.tsx'
import { useApi } from '../shell/api.ts'
import { kindTitle } from './changes-text.ts'

/** More would render slowly, and nobody would read them. */
const SHOWN_MAX = 50

export type DifferencesProps = {
  readonly from: number
  readonly to: number
  /** Shows only these, by kind and name. Omitted: all. */
  readonly only?: ReadonlySet<string>
  readonly empty: string
}

/** What differs between two revisions, definition by definition. */
export function DifferenceList({ from, to, only, empty }: DifferencesProps) {
  const { data, error } = useApi<ResponseOf<typeof CONFIG.getDiff>>(`v1/diff?from=${from}&to=${to}`)
  if (data === null) return <Waiting error={error} />
  const changes = data.changes.filter(
    ({ kind, name }) => only === undefined || only.has(`${kind}/${name}`),
  )
  if (changes.length === 0) return <p class="muted">{empty}</p>
  return (
    <>
      {changes.slice(0, SHOWN_MAX).map(({ op, kind, name, before = null, after = null }) => (
        <section key={`${kind}/${name}`} class="difference">
          <h3>
            {kindTitle(kind)} {name} <Effect effect={op === 'removed' ? 'deleted' : op} />
          </h3>
          <DefinitionDiff label={`Changes of ${kind} ${name}`} before={before} after={after} />
        </section>
      ))}
      {changes.length <= SHOWN_MAX ? null : (
        <p class="muted">
          {changes.length - SHOWN_MAX} more. All of them:{' '}
          <code>
            raftway diff {from} {to}
          </code>
        </p>
      )}
    </>
  )
}

const COLOURS = { added: 'good', changed: 'accent', deleted: 'bad' } as const

/** A badge for what a revision did to a definition. */
export function Effect({ effect }: { readonly effect: keyof typeof COLOURS }) {
  return <span class={`badge ${COLOURS[effect]}`}>{effect}</span>
}

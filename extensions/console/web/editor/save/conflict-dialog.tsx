import { useState } from 'preact/hooks'
import type { History } from '#shared/api/config.ts'
import { userPart, type Comparable } from '#shared/definitions/comparable.ts'
import { kindSpecs, type Kind } from '#shared/definitions/kinds.ts'
import { DefinitionDiff } from '../../components/diff.tsx'
import { Dialog } from '../../components/dialog.tsx'
import { Waiting } from '../../components/notice.tsx'
import { useApi } from '../../shell/api.ts'
import { mergeChanges, type Conflict } from '../merge.ts'
import type { StoredDefinition } from './write.ts'

export type ConflictDialogProps = {
  readonly kind: Kind
  readonly stored: StoredDefinition | null
  readonly mine: Comparable
  /** `value` is the merged result; `stored` is the new base. */
  readonly onMerged: (value: unknown, stored: StoredDefinition | null) => void
  readonly onClose: () => void
}

/** Shows another user's concurrent changes next to yours, and merges them. */
export function ConflictDialog({ kind, stored, mine, onMerged, onClose }: ConflictDialogProps) {
  const path = `v1/${kindSpecs()[kind].plural}/${mine.name}`
  const { data, error } = useApi<StoredDefinition>(path, { on: [kind] })
  const isGone = error?.status === 404
  const history = useApi<History>(`v1/history?kind=${kind}&name=${mine.name}&limit=1`, {
    on: [kind],
  })
  const [chosenTheirs, setTheirs] = useState<readonly string[]>([])
  const who = history.data?.items[0]?.author ?? 'Someone'
  if (data === null && !isGone) {
    return (
      <Dialog title="Someone else changed this" onClose={onClose}>
        <Waiting error={error} />
      </Dialog>
    )
  }
  const theirs = isGone ? null : data
  const before = stored === null ? null : userPart(stored)
  const { value, clashes } =
    theirs === null
      ? { value: mine, clashes: [] }
      : mergeChanges({ before, mine: userPart(mine), theirs: userPart(theirs) }, chosenTheirs)
  const actions = (
    <button type="button" class="primary" onClick={() => onMerged(value, theirs)}>
      {isGone ? 'Keep mine as a new definition' : 'Continue with both changes'}
    </button>
  )
  return (
    <Dialog
      title="Someone else changed this"
      cancel="Not now"
      actions={actions}
      onClose={onClose}
      isLarge
    >
      <p>
        {who} {isGone ? 'deleted' : 'changed'} <strong>{mine.name}</strong> while you were editing
        it. Your changes are not lost.
      </p>
      <div class="panels">
        <section>
          <h3>Their changes</h3>
          <DefinitionDiff label="Their changes" before={stored} after={theirs} />
        </section>
        <section>
          <h3>Your changes</h3>
          <DefinitionDiff label="Your changes" before={stored} after={mine} />
        </section>
      </div>
      {clashes.length === 0 ? null : (
        <section class="clashes">
          <h3>You both changed these fields. Which version do you want to keep?</h3>
          {clashes.map((clash) => {
            const place = clash.path.join('.')
            const choose = (next: 'mine' | 'theirs'): void => {
              const others = chosenTheirs.filter((each) => each !== place)
              setTheirs(next === 'mine' ? others : [...others, place])
            }
            const chosen = chosenTheirs.includes(place) ? 'theirs' : 'mine'
            return <ClashChoice key={place} {...{ clash, place, choose, chosen }} />
          })}
        </section>
      )}
    </Dialog>
  )
}

type ClashChoiceProps = {
  readonly clash: Conflict
  readonly place: string
  readonly chosen: 'mine' | 'theirs'
  readonly choose: (next: 'mine' | 'theirs') => void
}

function ClashChoice({ clash, place, chosen, choose }: ClashChoiceProps) {
  return (
    <fieldset>
      <legend>
        <code>{place}</code>
      </legend>
      {(['mine', 'theirs'] as const).map((side) => (
        <label key={side}>
          <input
            type="radio"
            name={place}
            checked={chosen === side}
            onChange={() => choose(side)}
          />
          {side === 'mine' ? 'Yours: ' : 'Theirs: '}
          <code>{clash[side] === undefined ? 'removed' : JSON.stringify(clash[side])}</code>
        </label>
      ))}
    </fieldset>
  )
}

import { useLayoutEffect, useState } from 'preact/hooks'
import type { Kind } from '../../shared/definitions/kinds.ts'
import { isSame, userPart, type Comparable } from '../../shared/text/comparable.ts'
import { definitionYaml } from '../../shared/text/definition-yaml.ts'
import { draftOf, keepDraft } from './drafts.ts'
import { isJsonObject } from './schema/schema.ts'
import type { Stored } from './save/write.ts'
import { readDraft, type Draft } from './text/draft.ts'
import { rewriteText } from './text/edit-text.ts'

export type DraftOptions = {
  readonly kind: Kind
  /** Null: a new definition. */
  readonly name: string | null
  /** The initial definition. */
  readonly first: Comparable
  /** The node's current version, which may be newer than the one being edited. */
  readonly current: Stored | null
}

/** A definition while someone edits it. */
export type EditedDraft = {
  readonly draft: Draft
  /** The version that was edited. Null: there is none yet. */
  readonly stored: Stored | null
  /** The parsed text, to the extent that it is a definition. The node validates it. */
  readonly value: Comparable
  readonly isChanged: boolean
  /** The user has typed something. Until then, a new definition shows no errors. */
  readonly isTyped: boolean
  /** Someone else saved a newer version. */
  readonly isOutdated: boolean
  readonly change: (text: string) => void
  readonly discard: () => void
  /** Adopts a merged value, based on the newest version. */
  readonly merge: (value: unknown, stored: Stored | null) => void
  /** Discards the draft after a save. */
  readonly forget: () => void
}

/** Keeps what someone types until it is saved or discarded, even while another page is shown. */
export function useDraft({ kind, name, first, current }: DraftOptions): EditedDraft {
  const key = `${kind}/${name ?? ''}`
  const fresh = (): State => ({ stored: current, draft: readDraft(definitionYaml(first)) })
  const [state, setState] = useState((): State => {
    const kept = draftOf(key)
    return kept === null ? fresh() : { stored: kept.stored, draft: readDraft(kept.text) }
  })
  const { draft, stored } = state
  const given = isJsonObject(draft.value) ? draft.value : {}
  const ownName = typeof given['name'] === 'string' ? given['name'] : ''
  const value = userPart({ ...given, kind, name: name ?? ownName })
  const isChanged = draft.faults.length > 0 || stored === null || !isSame(stored, value)
  const isOutdated = current !== null && current.revision !== stored?.revision
  const isTyped = isChanged && (stored !== null || draft.text !== definitionYaml(first))
  // Before the next event, which may be another letter or a click that leaves the page.
  useLayoutEffect(() => {
    keepDraft(key, isTyped ? { text: draft.text, stored } : null)
  }, [key, draft.text, stored, isTyped])
  useLayoutEffect(() => {
    // Nothing was typed yet: the newest version is the one to edit.
    if (isOutdated && !isChanged) setState(fresh())
  }, [isOutdated, isChanged])
  return {
    draft,
    stored,
    value,
    isChanged,
    isTyped,
    isOutdated,
    change: (text) => setState({ stored, draft: readDraft(text, draft.value) }),
    discard: () => setState(fresh()),
    merge: (merged, next) =>
      setState({ stored: next, draft: readDraft(rewriteText(draft.text, merged), merged) }),
    forget: () => keepDraft(key, null),
  }
}

type State = { readonly stored: Stored | null; readonly draft: Draft }

import { holdPage } from '../shell/unsaved.ts'
import type { Stored } from './save/write.ts'

/** Edits that have not been saved. */
export type UnsavedDraft = {
  readonly text: string
  /** The definition that was edited. Null: a new one. */
  readonly stored: Stored | null
}

/** Unsaved drafts by kind and name. They outlive a visit to another page. */
const drafts = new Map<string, UnsavedDraft>()
let release: (() => void) | null = null

export function draftOf(key: string): UnsavedDraft | null {
  return drafts.get(key) ?? null
}

/** Null: saved or discarded. */
export function keepDraft(key: string, draft: UnsavedDraft | null): void {
  if (draft === null) drafts.delete(key)
  else drafts.set(key, draft)
  if (drafts.size > 0) release ??= holdPage()
  else {
    release?.()
    release = null
  }
}

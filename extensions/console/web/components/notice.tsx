import type { ComponentChildren } from 'preact'
import { ApiError } from '../shell/api.ts'

export type NoticeProps = {
  readonly type: 'info' | 'good' | 'warning' | 'error'
  readonly children: ComponentChildren
}

/** A message in the page. Screen readers read errors at once. */
export function Notice({ type, children }: NoticeProps) {
  return (
    <div class={`notice ${type}`} role={type === 'error' ? 'alert' : 'status'}>
      {children}
    </div>
  )
}

/** Shows why a call failed, with all issues and their locations. */
export function Problem({ error }: { readonly error: unknown }) {
  const issues = error instanceof ApiError ? error.issues : []
  return (
    <Notice type="error">
      <p>{error instanceof Error ? error.message : String(error)}</p>
      {issues.length === 0 ? null : (
        <ul>
          {issues.map(({ path, message }) => (
            <li key={`${path} ${message}`}>
              <code>{path}</code> {message}
            </li>
          ))}
        </ul>
      )}
    </Notice>
  )
}

/** Placeholder for a figure that is loading, or has failed to load. A 0 would be a false statement. */
export function Unknown() {
  return (
    <span class="muted" role="img" aria-label="unknown" title="Not available">
      –
    </span>
  )
}

/** Placeholder for content that is still loading. Shows the error if loading has failed. */
export function Waiting({ error }: { readonly error: unknown }) {
  return error === null ? <p class="muted">Loading …</p> : <Problem error={error} />
}

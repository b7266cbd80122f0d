import { useEffect, useState } from 'preact/hooks'

/** Long enough to read two lines. */
const SHOWN_MS = 6_000

type Toast = { readonly id: number; readonly text: string }

let toasts: readonly Toast[] = []
let nextId = 1
const followers = new Set<(toasts: readonly Toast[]) => void>()

/** Shows a confirmation for a few seconds: `toast('Token ci was revoked.')`. Errors belong in the page. */
export function toast(text: string): void {
  const id = nextId++
  show([...toasts, { id, text }])
  setTimeout(() => show(toasts.filter((each) => each.id !== id)), SHOWN_MS)
}

function show(next: readonly Toast[]): void {
  toasts = next
  for (const follow of followers) follow(next)
}

/** The container for toasts, rendered by the frame. */
export function Toasts() {
  const [shown, setShown] = useState(toasts)
  useEffect(() => {
    followers.add(setShown)
    return () => followers.delete(setShown)
  }, [])
  return (
    <div class="toasts" role="status">
      {shown.map(({ id, text }) => (
        <div key={id} class="toast">
          {text}
        </div>
      ))}
    </div>
  )
}

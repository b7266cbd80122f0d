/** Shows a share from 0 to 1. It is decoration: put the figure next to it. */
export function Bar({ share, tone = '' }: { readonly share: number; readonly tone?: string }) {
  return (
    <span class={`bar ${tone}`} aria-hidden="true">
      <span style={{ width: `${100 * Math.min(1, share)}%` }} />
    </span>
  )
}

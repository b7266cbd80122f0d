import type { ComponentChildren } from 'preact'

/** Turns `code` in backticks into elements. */
export function withCode(text: string): ComponentChildren {
  return text.split('`').map((part, at) => (at % 2 === 1 ? <code key={at}>{part}</code> : part))
}

/** Prepares a stranger's text for one line of a terminal. Unlike `printable`, it also removes colours and changes of direction. */
export function inert(text: string): string {
  return text.replaceAll(/[\p{Cc}\p{Cf}]/gu, '?')
}

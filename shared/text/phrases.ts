/** `1 voter`, `3 voters` */
export function counted(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`
}

/** `a, b, c and 2 more` */
export function listSome(names: readonly string[], shown = 3): string {
  const text = names.slice(0, shown).join(', ')
  return names.length > shown ? `${text} and ${names.length - shown} more` : text
}

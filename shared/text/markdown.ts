/** The anchor that GitHub gives a heading. */
export function anchor(heading: string): string {
  return heading
    .toLowerCase()
    .replace(/[^\p{L}\p{N}\s_-]/gu, '')
    .replaceAll(' ', '-')
}

/**
 * Returns the HTML title of a code block in the documentation: its file or machine, if the info string has one. Other words after
 * the language are for tests: see "Write documentation" in docs/generator/README.md.
 */
export function renderCodeTitle(info: string): string {
  const [, mark = ''] = info.split(' ')
  if (/^(n\d|gw)$/.test(mark)) return `<div class="code-title">on ${mark}</div>`
  return /^[\w/-]+\.\w+$/.test(mark) ? `<div class="code-title">${mark}</div>` : ''
}

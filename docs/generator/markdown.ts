/** A GitHub Markdown table. Cells are escaped, and kept on one line. */
export function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const lines = [head, head.map(() => '---'), ...rows.map((row) => row.map(cell))]
  return lines.map((line) => `| ${line.join(' | ')} |\n`).join('')
}

export function code(text: string): string {
  return `\`${text}\``
}

/** A fenced block. */
export function block(language: string, text: string): string {
  return `\`\`\`${language}\n${text.trimEnd()}\n\`\`\`\n`
}

/** Parts of a page, an empty line between them; empty parts are left out. */
export function page(...parts: readonly string[]): string {
  const kept = parts.map((part) => part.trim()).filter((part) => part !== '')
  return `${kept.join('\n\n')}\n`
}

/** Escapes tags outside of code, which GitHub would read as markup, and formats templates as code. */
export function prose(text: string): string {
  return text.replaceAll(/`[^`]*`|\{\{.*?\}\}|</g, (found) => {
    if (found === '<') return '&lt;'
    return found.startsWith('`') ? found : code(found)
  })
}

function cell(text: string): string {
  return text.replaceAll('\n', ' ').replaceAll('|', String.raw`\|`)
}

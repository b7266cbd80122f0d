/** Markup that is safe to send. */
export class Html {
  readonly text: string

  /** Does not escape. For anything but constants and the output of a sanitizing renderer, use `html`. */
  constructor(text: string) {
    this.text = text
  }
}

/** A value in a template. `false`, `null` and `undefined` produce nothing. */
export type Content = Html | string | number | false | null | undefined | readonly Content[]

/** Escapes the values of a template for text and for quoted attributes. It does not check the scheme of a URL. */
export function html(parts: TemplateStringsArray, ...values: readonly Content[]): Html {
  return new Html(parts.reduce((text, part, at) => text + renderValue(values[at - 1]) + part))
}

function renderValue(value: Content): string {
  if (value instanceof Html) return value.text
  if (value === false || value === null || value === undefined) return ''
  if (typeof value === 'object') return value.map(renderValue).join('')
  return String(value).replaceAll(/[&<>"']/g, (each) => `&#${each.charCodeAt(0)};`)
}

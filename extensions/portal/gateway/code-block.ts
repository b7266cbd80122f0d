import { html, type Content } from './html.ts'

/** Shows a text with a caption, and with a button that copies it if the page has the portal's script. */
export function renderCode(caption: Content, code: Content): Content {
  return html`<figure class="code">
    <figcaption>
      <span>${caption}</span>
      <button class="copy" type="button" aria-live="polite" hidden>Copy</button>
    </figcaption>
    ${code}
  </figure>`
}

/** Shows a shell command. */
export function renderCommand(caption: Content, command: string): Content {
  return renderCode(caption, html`<pre class="command">${command}</pre>`)
}

/** Quotes a word for a POSIX shell. A terminal would act on control characters, even between quotes. */
export function quote(word: string): string {
  return `'${word.replaceAll(/\p{Cc}/gu, ' ').replaceAll("'", `'\\''`)}'`
}

/** Quotes a text, followed by a reference to a variable that the shell expands. */
export function quoteWithVariable(text: string, reference: string): string {
  return /^[\w :/?&=.%-]*$/.test(text) ? `"${text}${reference}"` : `${quote(text)}"${reference}"`
}

import { SaxesParser } from 'saxes'

/** Nesting depth of elements in an XML template. */
const XML_DEPTH_MAX = 32

/** Returns why a text is not a well-formed XML document, in one sentence, or null. Document types are refused. */
export function findXmlError(text: string): string | null {
  const parser = new SaxesParser()
  let fault: string | null = null
  let depth = 0
  parser.on('error', ({ message }) => {
    // The recipient may know entities such as `&nbsp;`.
    if (message.endsWith('undefined entity.')) return
    const reason = message.replace(/^(\d+):(\d+): (.*?)\.?$/s, '$3 (line $1, column $2)')
    fault ??= `is not well-formed XML: ${reason.replace(/^unclosed tag: (\S+).*/, '<$1> is never closed')}`
  })
  parser.on('doctype', () => parser.fail('a document type is not allowed'))
  parser.on('opentag', () => {
    if (++depth > XML_DEPTH_MAX) fault ??= `is nested deeper than ${XML_DEPTH_MAX} (XML_DEPTH_MAX)`
  })
  parser.on('closetag', () => depth--)
  parser.write(text).close()
  return fault
}

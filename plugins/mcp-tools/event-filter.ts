import type { StreamedBody, TakeBytes } from '../../gateway/request/phases/body-filter.ts'
import { errorReply } from '../../gateway/request/reply.ts'

/** The end of an event: two ends of lines, each LF, CRLF or CR (WHATWG HTML 9.2.5). */
const END = /(?:\r\n|\n|\r(?=[^\n]))(?:\r\n|\n|\r(?=[^\n]))/g
/** The longest end of an event, without its last character. */
const TAIL_CHARS = 3
const TOO_LARGE = errorReply('UPSTREAM_BAD_RESPONSE')

/** Edits the data of events in a stream, one event after the other. `edit` returns null to leave an event as it is. */
export function eventFilter(
  edit: (data: string) => string | null,
  eventBytesMax: number,
): StreamedBody {
  /** The start of an event, with one character per byte. Only `tail` may hold a part of its end, so `held` is not searched again. */
  let held = ''
  let tail = ''
  const emit = (event: string, pass: TakeBytes): boolean => {
    const bytes = Buffer.from(event, 'latin1')
    const edited = editEvent(bytes.toString('utf8'), edit)
    const sent = edited === null ? bytes : Buffer.from(edited)
    return pass(sent, 0, sent.length)
  }
  return {
    data(bytes, from, to, pass) {
      const text = tail + bytes.toString('latin1', from, to)
      let mayContinue = true
      let at = 0
      for (const { index, 0: end } of text.matchAll(END)) {
        mayContinue = emit(held + text.slice(at, index + end.length), pass)
        held = ''
        at = index + end.length
      }
      const tailAt = Math.max(at, text.length - TAIL_CHARS)
      held += text.slice(at, tailAt)
      tail = text.slice(tailAt)
      return held.length > eventBytesMax ? TOO_LARGE : mayContinue
    },
    end(pass) {
      if (tail !== '') emit(held + tail, pass)
      return undefined
    },
  }
}

function editEvent(event: string, edit: (data: string) => string | null): string | null {
  const lines = event.split(/\r\n|\n|\r/)
  const isData = (line: string): boolean => /^data(?::|$)/.test(line)
  const data = lines.filter(isData).map((line) => line.replace(/^data:? ?/, ''))
  if (data.length === 0) return null
  const edited = edit(data.join('\n'))
  if (edited === null) return null
  const others = lines.filter((line) => line !== '' && !isData(line))
  return [...others, `data: ${edited}`, '', ''].join('\n')
}

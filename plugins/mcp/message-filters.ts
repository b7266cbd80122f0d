import type { ByteSink, StreamedBody } from 'raftway/plugin'

/** The end of an event: two line endings, each LF, CRLF or CR (WHATWG HTML 9.2.5). */
const END = /(?:\r\n|\n|\r(?=[^\n]))(?:\r\n|\n|\r(?=[^\n]))/g
/** The longest end of an event, without its last character. */
const TAIL_CHARS = 3
/** How much is kept of both ends of an event that is too large. */
const EDGE_CHARS = 512

/**
 * Edits the data of events in a stream, one event after the other. `edit` returns null to leave an event as it is. An event that is
 * too large is replaced with the data that `replace` returns for its first and last characters, or dropped if that is null. Without
 * `replace`, it passes unchanged.
 */
export function eventFilter(
  edit: (data: string) => string | null,
  eventBytesMax: number,
  replace?: (start: string, end: string) => string | null,
): StreamedBody {
  /** The start of an event, with one character per byte. Only `tail` may hold a part of its end, so `held` is not searched again. */
  let held = ''
  let tail = ''
  /** The start of an event that is too large. `held` then has only its latest characters. Null: it is not too large. */
  let start: string | null = null
  const emit = (event: string, pass: ByteSink): boolean => {
    const bytes = Buffer.from(event, 'latin1')
    const text = bytes.toString('utf8')
    const edited =
      start === null
        ? editEvent(text, edit)
        : replace && replaceEvent(start, replace(start, text.slice(-EDGE_CHARS)))
    start = null
    const sent = typeof edited === 'string' ? Buffer.from(edited) : bytes
    return sent.length === 0 || pass(sent, 0, sent.length)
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
      if (held.length > eventBytesMax) {
        start ??= Buffer.from(held.slice(0, EDGE_CHARS), 'latin1').toString()
        if (replace === undefined) mayContinue = pass(Buffer.from(held, 'latin1'), 0, held.length)
        held = replace === undefined ? '' : held.slice(-EDGE_CHARS)
      }
      return mayContinue
    },
    end(pass) {
      if (tail !== '') emit(held + tail, pass)
      return undefined
    },
  }
}

/** Keeps the event's id, so that a client that resumes does not get it again. */
function replaceEvent(start: string, data: string | null): string {
  const id = /^id:.*(?=[\r\n])/m.exec(start)?.[0]
  return data === null ? '' : `${id === undefined ? '' : `${id}\n`}data: ${data}\n\n`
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

/** Edits a JSON body at its end. One that is too large passes unchanged. */
export function jsonFilter(edit: (text: string) => string | null, bytesMax: number): StreamedBody {
  const held: Buffer[] = []
  let length = 0
  return {
    data(bytes, from, to, pass) {
      length += to - from
      held.push(Buffer.from(bytes.subarray(from, to)))
      if (length <= bytesMax) return true
      const sent = Buffer.concat(held.splice(0))
      return pass(sent, 0, sent.length)
    },
    end(pass) {
      const body = Buffer.concat(held)
      const sent = Buffer.from(edit(body.toString()) ?? body)
      if (sent.length > 0) pass(sent, 0, sent.length)
      return undefined
    },
  }
}

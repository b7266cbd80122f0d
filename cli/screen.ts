import type { Screen } from '../shared/command/command.ts'

const ESCAPE = '\u001b['
/** The alternate buffer keeps what was on the screen before. */
const ENTER = `${ESCAPE}?1049h${ESCAPE}?25l`
const LEAVE = `${ESCAPE}?25h${ESCAPE}?1049l`
const HOME = `${ESCAPE}H`
const CLEAR_LINE = `${ESCAPE}K`
const CLEAR_REST = `${ESCAPE}J`

/** Takes over the terminal of this process. See `Terminal.openScreen`. */
export function openScreen(onKey: (key: string) => void): Screen {
  const { stdin, stdout } = process
  const hear = (keys: Buffer): void => {
    for (const key of keys.toString()) onKey(key)
  }
  const restore = (): void => void stdout.write(LEAVE)
  stdin.setRawMode(true)
  stdin.on('data', hear)
  stdout.write(ENTER)
  process.once('exit', restore)
  return {
    get size() {
      // Some terminals report 0.
      return { columns: stdout.columns || 80, rows: stdout.rows || 24 }
    },
    show(text) {
      const lines = text.trimEnd().split('\n').slice(0, this.size.rows)
      // Overwriting the old page line by line does not flicker.
      stdout.write(`${HOME}${lines.join(`${CLEAR_LINE}\r\n`)}${CLEAR_LINE}${CLEAR_REST}`)
    },
    close() {
      process.off('exit', restore)
      restore()
      stdin.off('data', hear)
      stdin.setRawMode(false)
      stdin.pause()
    },
  }
}

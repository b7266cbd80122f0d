import { pino } from 'pino'
import { isRaftwayError } from '#shared/base/errors.ts'
import type { Logger } from '#shared/base/logger.ts'
import { asObject } from '#shared/text/json.ts'
import type { OptionSpecs } from '#shared/registry/command.ts'

/** How long log lines are buffered. */
const LINES_MS = 20
/** Maximum number of buffered characters. */
const LINES_CHARS_MAX = 8 * 1024

/**
 * Logs to stderr: text on a terminal, and JSON lines elsewhere. Lines are gathered for LINES_MS and written together. A busy node audits every write, and
 * one system call per line would cost as much as the write.
 *
 * Warnings, errors and the last lines of an exiting process are written at once. The price: a killed process loses the
 * lines of its last moment.
 */
export function processLogger(level: string, base: Readonly<Record<string, string>>): Logger {
  const destination = pino.destination({ fd: 2, sync: true })
  const isText = process.stderr.isTTY
  let lines = ''
  const flush = (): void => {
    const text = lines
    lines = ''
    if (text !== '') destination.write(text)
  }
  const gathered = {
    write(line: string): void {
      lines += isText ? formatLogLine(line, Object.keys(base)) : line
      if (lines.length > LINES_CHARS_MAX) flush()
    },
  }
  const logger = pino(
    {
      level,
      base: { ...base, pid: process.pid },
      formatters: { level: (label) => ({ level: label }) },
      timestamp: pino.stdTimeFunctions.isoTime,
      serializers: { err: describeFailure },
    },
    gathered,
  )
  let isFlushing = false
  const flushSoon = (): void => {
    if (isFlushing) return
    isFlushing = true
    process.on('exit', flush)
    setTimeout(() => {
      isFlushing = false
      process.off('exit', flush)
      flush()
    }, LINES_MS).unref()
  }
  return {
    debug(fields, message) {
      logger.debug(fields, message)
      flushSoon()
    },
    info(fields, message) {
      logger.info(fields, message)
      flushSoon()
    },
    warn(fields, message) {
      logger.warn(fields, message)
      flush()
    },
    error(fields, message) {
      logger.error(fields, message)
      flush()
    },
  }
}

/** Turns a JSON line into `12:00:00 INFO  listening port=8080`, in local time. A stack trace follows on its own lines. */
function formatLogLine(line: string, baseNames: readonly string[]): string {
  const { level, time, msg = '', pid: _, err, ...fields } = JSON.parse(line)
  const { stack, ...failure } = asObject(err)
  const pairs = Object.entries({ ...fields, err: stack === undefined ? err : failure })
    .filter(([name, value]) => value !== undefined && !baseNames.includes(name))
    .map(([name, value]) => {
      const isWord = typeof value === 'string' && /^[^\s"]+$/.test(value)
      return `${name}=${isWord ? value : JSON.stringify(value)}`
    })
  const head = [new Date(time).toTimeString().slice(0, 8), level.toUpperCase().padEnd(5), msg]
  const trace = typeof stack === 'string' ? stack.split('\n').map((each) => `  ${each}`) : []
  // Clients choose some values, and must not control the terminal.
  const lines = [[...head, ...pairs].join(' '), ...trace]
  return lines.map((each) => `${each.replaceAll(/\p{Cc}/gu, ' ')}\n`).join('')
}

/** Expected failures are logged without a stack trace, which helps only with our own bugs. */
function describeFailure(error: unknown): unknown {
  if (isRaftwayError(error)) return { code: error.code, message: error.message }
  return error instanceof Error ? pino.stdSerializers.err(error) : error
}

/** The log level. */
export const LOG_OPTION = {
  'log-level': {
    type: 'string',
    choices: ['debug', 'info', 'warn', 'error', 'silent'],
    default: 'info',
    describe: 'log to stderr from this level up: text on a terminal, and JSON elsewhere',
  },
} as const satisfies OptionSpecs

import { pino } from 'pino'
import { isRaftwayError } from '#shared/errors.ts'
import type { Logger } from '#shared/logger.ts'
import type { OptionSpecs } from '#shared/command/command.ts'

/** How long log lines are buffered. */
const LINES_MS = 20
/** Maximum number of buffered characters. */
const LINES_CHARS_MAX = 8 * 1024

/**
 * Logs JSON lines to stderr. Lines are gathered for LINES_MS and written together. A busy node audits every write, and
 * one system call per line would cost as much as the write.
 *
 * Warnings, errors and the last lines of an exiting process are written at once. The price: a killed process loses the
 * lines of its last moment.
 */
export function processLogger(level: string, base: Readonly<Record<string, string>>): Logger {
  const destination = pino.destination({ fd: 2, sync: true })
  let lines = ''
  const flush = (): void => {
    const text = lines
    lines = ''
    if (text !== '') destination.write(text)
  }
  const gathered = {
    write(line: string): void {
      lines += line
      if (lines.length > LINES_CHARS_MAX) flush()
    },
  }
  const logger = pino(
    {
      level,
      base: { ...base, pid: process.pid },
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
    describe: 'lines of JSON on stderr, from this level up',
  },
} as const satisfies OptionSpecs

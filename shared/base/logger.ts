/** The methods of pino that we use, so that tests can pass any sink. As in pino, `fields` come first. */
export type Logger = {
  debug(fields: object, message: string): void
  info(fields: object, message: string): void
  warn(fields: object, message: string): void
  error(fields: object, message: string): void
}

/** Discards everything. */
export const SILENT: Logger = { debug() {}, info() {}, warn() {}, error() {} }

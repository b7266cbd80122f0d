import type { Logger } from '#shared/base/logger.ts'

/** Records every line as text. */
export class LineLogger implements Logger {
  readonly lines: string[] = []

  debug(fields: object, message: string): void {
    this.#keep(fields, message)
  }

  info(fields: object, message: string): void {
    this.#keep(fields, message)
  }

  warn(fields: object, message: string): void {
    this.#keep(fields, message)
  }

  error(fields: object, message: string): void {
    this.#keep(fields, message)
  }

  has(text: string): boolean {
    return this.lines.some((line) => line.includes(text))
  }

  #keep(fields: object, message: string): void {
    const plain = (_key: string, value: unknown): unknown =>
      value instanceof Error ? `${value.name}: ${value.message}` : value
    this.lines.push(`${message} ${JSON.stringify(fields, plain)}`)
  }
}

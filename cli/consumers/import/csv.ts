import { CsvError, parse } from 'csv-parse/sync'
import { UsageError } from '../../command/failures.ts'

/** One CSV record, with the line on which it begins, from 1. */
export type CsvRecord = { readonly line: number; readonly cells: readonly string[] }

const REASONS: Readonly<Record<string, string>> = {
  INVALID_OPENING_QUOTE: 'an unquoted cell contains a quote',
  CSV_QUOTE_NOT_CLOSED: 'a quote is never closed',
}

/**
 * Parses CSV (RFC 4180). Commas separate cells. Cells with commas, quotes (doubled) or line breaks are in double
 * quotes. Lines end with LF or CRLF, and empty ones are skipped. Throws UsageError for a misplaced or unclosed quote.
 */
export function csvRecords(text: string): readonly CsvRecord[] {
  const records: CsvRecord[] = []
  // The library counts a CRLF within quotes as two lines.
  let line = 1
  const add = (cells: string[]): null => {
    if (cells.length > 1 || cells[0] !== '') records.push({ line, cells })
    line += cells.join().split('\n').length
    return null
  }
  try {
    parse(text, {
      bom: true,
      trim: true,
      record_delimiter: ['\r\n', '\n'],
      relax_column_count: true,
      on_record: add,
    })
  } catch (error) {
    if (!(error instanceof CsvError)) throw error
    throw new UsageError(`line ${line}: ${REASONS[error.code] ?? 'text follows a closing quote'}`)
  }
  return records
}

import { parseDirectives, type Directive } from './syntax.ts'
import { ImportFault } from '../../source.ts'

export type { Directive }

/** Reads one file. Throws ImportFault where nginx would refuse to start. */
export function parseNginx(text: string, file: string): readonly Directive[] {
  return parseDirectives(text, file, (line, message) => {
    throw new ImportFault(`${file}:${line}`, message)
  })
}

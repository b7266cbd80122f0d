import type { RecordOptions } from '../../gateway/process/options.ts'
import { RECORD_FILES_KEPT_DEFAULT } from '../../shared/limits.ts'
import type { ArgumentsOf, OptionSpecs } from '../command.ts'
import { readByteSize } from './option-values.ts'

/** Where and how a gateway writes access records. */
export const ACCESS_LOG_OPTIONS = {
  'access-log': {
    type: 'string',
    default: 'off',
    describe: 'destination of access records: off, stdout, or a file; SIGHUP reopens the file',
  },
  'access-log-format': {
    type: 'string',
    default: 'json',
    describe: 'json, common, combined, or a template such as "{client} {requestLine} {status}"',
  },
  'access-log-query': {
    type: 'string',
    choices: ['mask', 'all', 'none'],
    default: 'mask',
    describe: 'query strings in access records: names only (mask), complete (all), or none',
  },
  'access-log-sample': {
    type: 'share',
    default: 1,
    describe: 'share of the requests that are recorded, 0 to 1; an Api can set its own',
  },
  'access-log-max-size': {
    type: 'string',
    describe: 'start a new file at this size, such as 100MiB; default never',
  },
  'access-log-keep': {
    type: 'number',
    default: RECORD_FILES_KEPT_DEFAULT,
    describe: 'how many old files are kept',
  },
} as const satisfies OptionSpecs

/** The arguments from `ACCESS_LOG_OPTIONS`. */
type AccessLogArguments = ArgumentsOf<typeof ACCESS_LOG_OPTIONS>

/** Whether access records go to a file that can be reopened. */
export function hasLogFile(args: Pick<AccessLogArguments, 'access-log'>): boolean {
  return args['access-log'] !== 'off' && args['access-log'] !== 'stdout'
}

/** Converts the arguments to options of a gateway. Throws UsageError. */
export function readAccessLogOptions(args: AccessLogArguments): RecordOptions {
  const size = args['access-log-max-size']
  return {
    to: args['access-log'],
    format: args['access-log-format'],
    query: args['access-log-query'],
    sample: args['access-log-sample'],
    fileBytesMax: size === undefined ? null : readByteSize('--access-log-max-size', size),
    filesKept: args['access-log-keep'],
  }
}

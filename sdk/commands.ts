// Adds a command to `raftway`, with the output and exit codes of the built-in ones.

export { colours, type Colours } from '#shared/command/colour.ts'
export { defineCommand } from '#shared/command/command.ts'
export { EXIT } from '#shared/command/exit-codes.ts'
export { readHeader, UsageError } from '#shared/command/failures.ts'
export { OUTPUT_OPTION, printable, printJson } from '#shared/command/output.ts'

// Adds kinds of definitions, admin calls, commands, and code that runs in nodes and gateways. Plugins define their commands with it too.

// Defining an extension
export { defineExtension, type ExtensionPart } from '#shared/registry/extension.ts'
export type { Extension } from './extension/manifest.ts'
export type { KindRules, Specs } from '#shared/registry/kind-spec.ts'

// Hosts
export type { NodeHost } from '#control-plane/api/extensions.ts'
export type { SupervisorHost, WorkerHost } from '#gateway/process/extensions.ts'
export type { Config, ConfigChange } from '#shared/definitions/config-watch.ts'
export { ServiceRegistry, type Services } from '#shared/registry/extension.ts'

// Rules on writes
export type { AdmissionRule, ProposedWrite, Warning } from '#control-plane/admission/rule.ts'

// Admin calls and commands
export { defineCall, defineClientCommand } from './extension/admin-calls.ts'
export { colours, type Colours } from '#cli/command/colour.ts'
export { defineCommand } from '#shared/registry/command.ts'
export { EXIT } from '#shared/registry/exit-codes.ts'
export { parseHeaderArgument, UsageError } from '#cli/command/failures.ts'
export { checkPaths } from '#cli/command/local-paths.ts'
export { OUTPUT_OPTION, printable, printJson } from '#cli/command/output.ts'

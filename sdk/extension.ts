// Defines an extension: a part that runs in nodes, gateways or the command line. Extensions are listed in `extensions/list.ts`, and
// built into the program.

export {
  defineExtension,
  ServiceRegistry,
  type Extension,
  type ExtensionPart,
} from '#shared/extension.ts'
export type { SupervisorHost, WorkerHost } from '#gateway/process/extensions.ts'
export type { NodeHost } from '#control-plane/api/extensions.ts'
export type { CliHost } from '#cli/extensions.ts'

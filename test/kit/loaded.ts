// Loads the schemas and options of plugins and extensions, for tests and scripts that use them without starting a node or a gateway.
import '#bin/modules.ts'
import { nodeOptions } from '#control-plane/options.ts'
import { gatewayOptions } from '#gateway/process/options.ts'
import { loadSchemas } from '#shared/definitions/spec-schemas.ts'
import { extensionReportSchemas } from '#shared/protocols/watch-protocol.ts'

await Promise.all([
  loadSchemas(),
  extensionReportSchemas.load(),
  nodeOptions.load(),
  gatewayOptions.load(),
])

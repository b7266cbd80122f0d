// Every extension, one line each. Only `bin/` imports this file.
export { acme } from './acme/manifest.ts'
export { analytics } from './analytics/manifest.ts'
export { backups } from './backups/manifest.ts'
export { importers } from './importers/manifest.ts'
export { kubernetes } from './kubernetes/manifest.ts'
export { portal } from './portal/manifest.ts'
export { secrets } from './secrets/manifest.ts'
export { stores } from './stores/manifest.ts'

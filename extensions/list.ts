// Every extension, one line each. The rest of the code reaches extensions only through this file.
// "Add an extension" in CONTRIBUTING.md describes the hooks of a manifest.
export { acme } from './acme/manifest.ts'
export { analytics } from './analytics/manifest.ts'
export { importers } from './importers/manifest.ts'
export { kubernetes } from './kubernetes/manifest.ts'
export { portal } from './portal/manifest.ts'
export { secrets } from './secrets/manifest.ts'
export { stores } from './stores/manifest.ts'

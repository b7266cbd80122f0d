// Every extension, one line each. The rest of the code reaches extensions only through this file.
// "Add an extension" in CONTRIBUTING.md describes the hooks of a manifest.
export { analytics } from './analytics/manifest.ts'
export { importers } from './importers/manifest.ts'

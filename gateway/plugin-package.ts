// What operators' own plugins import from `raftway/plugin`.

export * from './plugin.ts'
export { z } from 'zod'
/** The schema of an option that names a Secret: `{secret: NAME}`. `services.secrets` returns its text. */
export { secretNameSchema } from '../shared/definitions/token-checks.ts'
export { declarePlugin, type PluginDeclaration } from '../shared/plugins/declare.ts'
export type { PluginManifest } from '../shared/plugins/manifest.ts'

// What operators' own plugins import from `raftway/plugin`.

export { z } from 'zod'
export type { BodyFilter, StreamedBody, WholeBody } from './request/phases/body-filter.ts'
export type { HeadEdits, RequestContext } from './request/context.ts'
export type { CompiledPlugin, CompilePlugin } from './request/phases/plugin.ts'
export type { Reply } from './http/reply.ts'
/** The schema of an option that names a Secret: `{secret: NAME}`. `services.secrets` returns its text. */
export { secretNameSchema } from '../shared/definitions/token-checks.ts'
export { declarePlugin, type PluginDeclaration } from '../shared/plugins/declare.ts'
export { errorOf } from './request/phases/error-of.ts'
export type { PluginManifest } from '../shared/plugins/manifest.ts'

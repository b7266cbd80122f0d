// The exports of `raftway/plugin`, for operators' plugins.

export * from './plugin.ts'
export { z } from 'zod'
/** The schema of an option that references a Secret: `{secret: NAME}`. `services.secrets` returns its text. */
export { secretNameSchema } from '#shared/definitions/common.ts'
export { enforceOption } from '#shared/plugins/enforce-option.ts'

import { openApi } from '#control-plane/api/openapi/document.ts'
import type { Schema, Schemas } from '#extensions/console/web/editor/schema/schema.ts'

/** The schemas of definitions, as nodes publish them. */
export const SCHEMAS = openApi([]).components.schemas as Schemas

/** The schema of a whole API. */
export const API: Schema = SCHEMAS['ApiInput'] ?? {}

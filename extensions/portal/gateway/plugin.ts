import { NOT_FOUND, type CompilePlugin } from '../../../gateway/plugin.ts'
import type { declaration } from '../options.ts'

export const compile: CompilePlugin<typeof declaration> = () => ({ respond: () => NOT_FOUND })

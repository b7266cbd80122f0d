import type { CompilePlugin } from '../../gateway/plugin.ts'
import type { declaration } from './options.ts'

export const compile: CompilePlugin<typeof declaration> = ({ bytesMax }) => ({
  requestBody: () => ({ bytesMax, whole: (body) => body }),
})

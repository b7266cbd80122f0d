import '#bin/modules.ts'
import type { TestProject } from 'vitest/node'
import { apiCalls } from '#control-plane/api/call-table.ts'
import { openApi, type OpenApi } from '#control-plane/api/openapi/document.ts'

declare module 'vitest' {
  export interface ProvidedContext {
    openApi: OpenApi
  }
}

/** Generates the document once for all test files, because that takes half a second. */
export function setup({ provide }: TestProject): void {
  provide('openApi', describeCalls())
}

/** Returns the document with the internal calls, so that their responses are checked too. */
export function describeCalls(): OpenApi {
  return openApi(apiCalls().map(({ contract }) => contract))
}

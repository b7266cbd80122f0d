import '#bin/modules.ts'
import type { TestProject } from 'vitest/node'
import { apiCalls, loadCalls } from '#control-plane/api/call-table.ts'
import { openApi, type OpenApi } from '#control-plane/api/openapi/document.ts'

declare module 'vitest' {
  export interface ProvidedContext {
    openApi: OpenApi
  }
}

/** Generates the document once for all test files, because that takes half a second. */
export async function setup({ provide }: TestProject): Promise<void> {
  provide('openApi', await describeCalls())
}

/** Returns the document with the internal calls, so that their responses are checked too. */
export async function describeCalls(): Promise<OpenApi> {
  await loadCalls()
  return openApi(apiCalls().map(({ contract }) => contract))
}

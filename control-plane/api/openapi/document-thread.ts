// Generates the public OpenAPI document. That takes 0.4 s, and must not block consensus.
import { parentPort } from 'node:worker_threads'
import { apiCalls, loadCalls } from '../call-table.ts'
import { openApi } from './document.ts'

await loadCalls()
const contracts = apiCalls().map(({ contract }) => contract)
const document = openApi(contracts.filter(({ isInternal }) => isInternal !== true))
parentPort?.postMessage(JSON.stringify(document), [])

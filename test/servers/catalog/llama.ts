import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { conda, pip } from '../../install/recipe.ts'

import type { Server } from '../server.ts'

const VERSION = '9222'

const CONVERT = `
mkdir converter
cd converter
${pip('gguf==0.19.0', 'huggingface-hub==2.4.0').script}
env/bin/python - HuggingFaceTB/SmolLM2-135M-Instruct ../model.gguf <<'END'
${readFileSync(join(import.meta.dirname, 'llama-model.py'), 'utf8')}END
cd ..
rm -r converter`

/** Serves the APIs of OpenAI and Anthropic. The model is small, so its answers are fast and poor. */
export const LLAMA: Server = {
  name: 'llama',
  version: VERSION,
  license: 'MIT',
  about: 'llama.cpp with the model SmolLM2-135M-Instruct',
  steps: [conda(`'llama.cpp=${VERSION}=cpu*'`), { using: 'python3', script: CONVERT }],
  async start({ home, port, processes }) {
    const url = `http://127.0.0.1:${port}`
    const model = ['--model', `${home}/model.gguf`, '--n-predict', 16, '--ctx-size', 2_048]
    const args = [...model, '--threads', 1, '--host', '127.0.0.1', '--port', port]
    await processes.serve(`${home}/env/bin/llama-server`, args, { ready: `${url}/health` })
    return { url }
  },
}

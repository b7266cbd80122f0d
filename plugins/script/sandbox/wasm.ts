import { readFile } from 'node:fs/promises'

/** The engine and its extensions. */
export type Engine = {
  readonly wasm: WebAssembly.Module
  readonly extensions: { readonly name: string; readonly wasm: WebAssembly.Module }[]
}

/** `URL`, `URLSearchParams`, `TextEncoder` and `TextDecoder`. */
const EXTENSIONS = ['url', 'encoding']

const MEMORY_SECTION = 5
const PAGE_BYTES = 64 * 1_024

/** Compiles the JavaScript engine. Its memory can never grow beyond `bytesMax`, regardless of its own accounting. */
export async function compileEngine(bytesMax: number): Promise<Engine> {
  const engine = await partOf('quickjs.wasm')
  const pagesMax = Math.ceil(bytesMax / PAGE_BYTES)
  return {
    wasm: await WebAssembly.compile(withMemoryMax(engine, pagesMax)),
    extensions: await Promise.all(
      EXTENSIONS.map(async (name) => ({
        name,
        wasm: await WebAssembly.compile(await partOf(`${name}.so`)),
      })),
    ),
  }
}

function partOf(file: string): Promise<Uint8Array<ArrayBuffer>> {
  return readFile(new URL(import.meta.resolve(`quickjs-wasi/${file}`)))
}

/** Adds a maximum to a module's memory section, which specifies only the initial number of pages. */
function withMemoryMax(module: Uint8Array, pagesMax: number): Uint8Array<ArrayBuffer> {
  // After the magic number and the version.
  for (let at = 8; at < module.length;) {
    const size = readNumber(module, at + 1)
    const end = size.end + size.value
    if (module[at] === MEMORY_SECTION) {
      // One memory, without a maximum: 1, 0, pages.
      if (module[size.end] !== 1 || module[size.end + 1] !== 0) break
      const pages = readNumber(module, size.end + 2).value
      const memory = [1, 1, ...numberBytes(pages), ...numberBytes(pagesMax)]
      const section = Buffer.from([MEMORY_SECTION, ...numberBytes(memory.length), ...memory])
      return Buffer.concat([module.subarray(0, at), section, module.subarray(end)])
    }
    at = end
  }
  throw new Error('the script engine has no memory section that can be limited')
}

/** Reads a LEB128 number: seven bits per byte, least significant first. */
function readNumber(
  bytes: Uint8Array,
  at: number,
): { readonly value: number; readonly end: number } {
  let value = 0
  for (let shift = 0; ; shift += 7) {
    const byte = bytes[at++] ?? 0
    value += (byte & 0x7f) * 2 ** shift
    if (byte < 0x80) return { value, end: at }
  }
}

function numberBytes(value: number): readonly number[] {
  return value < 0x80 ? [value] : [(value & 0x7f) | 0x80, ...numberBytes(value >>> 7)]
}

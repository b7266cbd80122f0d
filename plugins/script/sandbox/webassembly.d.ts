// The WebAssembly APIs that we use. TypeScript only provides these types as part of the DOM library.
declare namespace WebAssembly {
  /** Compiled code. */
  type Module = object
  type Memory = {
    readonly buffer: ArrayBuffer
    grow(pages: number): number
  }
  function compile(bytes: Uint8Array<ArrayBuffer>): Promise<Module>
}

// What we use of WebAssembly. TypeScript has its types only together with those of browsers.
declare namespace WebAssembly {
  /** Compiled code. */
  type Module = object
  type Memory = {
    readonly buffer: ArrayBuffer
    grow(pages: number): number
  }
  function compile(bytes: Uint8Array<ArrayBuffer>): Promise<Module>
}

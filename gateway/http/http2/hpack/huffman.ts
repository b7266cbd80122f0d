// The Huffman code of HPACK, both ways. RFC 7541 5.2 and appendix B.

/** Bits of the code of each byte, and last of EOS. The code is canonical, so the codes follow from their lengths. */
const BITS = Uint8Array.from([
  13, 23, 28, 28, 28, 28, 28, 28, 28, 24, 30, 28, 28, 30, 28, 28, 28, 28, 28, 28, 28, 28, 30, 28,
  28, 28, 28, 28, 28, 28, 28, 28, 6, 10, 10, 12, 13, 6, 8, 11, 10, 10, 8, 11, 8, 6, 6, 6, 5, 5, 5,
  6, 6, 6, 6, 6, 6, 6, 7, 8, 15, 6, 12, 10, 13, 6, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7,
  7, 7, 7, 7, 7, 7, 8, 7, 8, 13, 19, 13, 14, 6, 15, 5, 6, 5, 6, 5, 6, 6, 6, 5, 7, 7, 6, 6, 6, 5, 6,
  7, 6, 5, 5, 6, 7, 7, 7, 7, 7, 15, 11, 14, 13, 28, 20, 22, 20, 20, 22, 22, 22, 23, 22, 23, 23, 23,
  23, 23, 24, 23, 24, 24, 22, 23, 24, 23, 23, 23, 23, 21, 22, 23, 22, 23, 23, 24, 22, 21, 20, 22,
  22, 23, 23, 21, 23, 22, 22, 24, 21, 22, 23, 23, 21, 21, 22, 21, 23, 22, 23, 23, 20, 22, 22, 22,
  23, 22, 22, 23, 26, 26, 20, 19, 22, 23, 22, 25, 26, 26, 26, 27, 27, 26, 24, 25, 19, 21, 26, 27,
  27, 26, 27, 24, 21, 21, 26, 26, 28, 27, 27, 27, 20, 24, 20, 21, 22, 21, 21, 23, 22, 22, 25, 25,
  24, 24, 26, 23, 26, 27, 26, 26, 27, 27, 27, 27, 27, 28, 27, 27, 27, 27, 27, 26, 30,
])
const EOS = 256
const CODES = canonicalCodes()

// A step of the decoder reads four bits. Its low byte is the next state, and its third byte is the decoded byte.
const EMITS = 0x100
const MAY_END = 0x200
const FAILS = 0x400
const STEPS = decoderSteps()

/** Holds decoded bytes until they are a string. Longer strings get a buffer of their own. */
const scratch = Buffer.allocUnsafeSlow(8192)

/** Returns the number of bytes that `writeHuffman` writes for a latin1 string. */
export function huffmanLength(text: string): number {
  let bits = 7
  for (let index = 0; index < text.length; index++) bits += BITS[text.charCodeAt(index) & 0xff] ?? 0
  return bits >>> 3
}

/** Writes the code of a latin1 string at `start`, and returns its end. `out` must have space for it. */
export function writeHuffman(text: string, out: Buffer, start: number): number {
  let at = start
  let pending = 0
  let pendingBits = 0
  for (let index = 0; index < text.length; index++) {
    const byte = text.charCodeAt(index) & 0xff
    const code = CODES[byte] ?? 0
    let bits = BITS[byte] ?? 0
    if (bits > 24) {
      // With up to 7 pending bits, a long code does not fit into 32. Its first 8 bits are written first.
      bits -= 8
      pending = (pending << 8) | (code >>> bits)
      out[at++] = pending >>> pendingBits
    }
    pending = (pending << bits) | (code & ((1 << bits) - 1))
    pendingBits += bits
    while (pendingBits >= 8) {
      pendingBits -= 8
      out[at++] = pending >>> pendingBits
    }
  }
  if (pendingBits > 0) out[at++] = (pending << (8 - pendingBits)) | (0xff >>> pendingBits)
  return at
}

/** Decodes bytes to a latin1 string. Returns `null` if they contain EOS, or if the padding is not 0 to 7 one-bits. */
export function readHuffman(bytes: Buffer, start: number, end: number): string | null {
  // The shortest code has 5 bits.
  const lengthMax = Math.ceil(((end - start) * 8) / 5)
  const out = lengthMax <= scratch.length ? scratch : Buffer.allocUnsafe(lengthMax)
  let length = 0
  let step = MAY_END
  let seen = 0
  for (let at = start; at < end; at++) {
    const byte = bytes[at] ?? 0
    const first = STEPS[((step & 0xff) << 4) | (byte >>> 4)] ?? FAILS
    if (first & EMITS) out[length++] = first >>> 16
    step = STEPS[((first & 0xff) << 4) | (byte & 0xf)] ?? FAILS
    if (step & EMITS) out[length++] = step >>> 16
    seen |= first | step
  }
  return seen & FAILS || !(step & MAY_END) ? null : out.toString('latin1', 0, length)
}

function canonicalCodes(): Int32Array {
  const codes = new Int32Array(BITS.length)
  let code = 0
  for (let bits = 1; bits <= 30; bits++) {
    code *= 2
    for (const [symbol, length] of BITS.entries()) if (length === bits) codes[symbol] = code++
  }
  return codes
}

/** Builds the tree of codes: two children for each of 256 inner nodes. A leaf is the complement of its symbol. */
function codeTree(): Int16Array {
  const children = new Int16Array(512)
  let nodes = 1
  for (const [symbol, code] of CODES.entries()) {
    let node = 0
    for (let shift = (BITS[symbol] ?? 0) - 1; shift > 0; shift--) {
      node = children[node * 2 + ((code >>> shift) & 1)] ||= nodes++
    }
    children[node * 2 + (code & 1)] = ~symbol
  }
  return children
}

/** Builds the decoder's table: one step for each inner node of the tree and each four bits. */
function decoderSteps(): Int32Array {
  const children = codeTree()
  const padding = [0]
  while (padding.length < 8) padding.push(children[(padding.at(-1) ?? 0) * 2 + 1] ?? 0)
  return Int32Array.from({ length: 256 * 16 }, (_, index) => {
    let node = index >>> 4
    let step = 0
    for (let shift = 3; shift >= 0; shift--) {
      node = children[node * 2 + ((index >>> shift) & 1)] ?? 0
      if (node >= 0) continue
      step = ~node === EOS ? FAILS : EMITS | (~node << 16)
      node = 0
    }
    return step | node | (padding.includes(node) ? MAY_END : 0)
  })
}

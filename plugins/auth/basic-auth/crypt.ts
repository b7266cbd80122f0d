// Sources: Apache's "Password Formats", and Ulrich Drepper, "Unix crypt using SHA-256 and SHA-512".
// The packages unixcrypt and apache-md5 reject some correct passwords: see findings/htpasswd-libraries.sh.
import { hash, timingSafeEqual } from 'node:crypto'
import { compareSync } from 'bcryptjs'

const ALPHABET = './0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz'
const NOTHING = Buffer.alloc(0)

/** The order in which each algorithm encodes the bytes of its digest. */
const ORDERS = {
  md5: '12 6 0 13 7 1 14 8 2 15 9 3 5 10 4 11',
  sha256: '20 10 0 11 1 21 2 22 12 23 13 3 14 4 24 5 25 15 26 16 6 17 7 27 8 28 18 29 19 9 30 31',
  sha512:
    '42 21 0 1 43 22 23 2 44 45 24 3 4 46 25 26 5 47 48 27 6 7 49 28 29 8 50 51 30 9 10 52 31 32 11 53 54 33 12 13 55 34 35 14 56 ' +
    '57 36 15 16 58 37 38 17 59 60 39 18 19 61 40 41 20 62 63',
}

type Algorithm = keyof typeof ORDERS

/** Whether a password matches a hash that `parseHtpasswd` accepts. It may block the thread for seconds. */
export function matchesHash(stored: string, text: string): boolean {
  if (stored.startsWith('$2')) return compareSync(text, stored)
  const password = Buffer.from(text)
  if (stored.startsWith('{PLAIN}')) return isSame(stored.slice('{PLAIN}'.length), password)
  if (stored.startsWith('{')) {
    const bytes = Buffer.from(stored.slice(stored.indexOf('}') + 1), 'base64')
    return isSame(bytes.subarray(0, 20), computeDigest('sha1', password, bytes.subarray(20)))
  }
  const [, id = '', rounds = '5000', saltText = '', expected = ''] =
    /^\$(\w+)\$(?:rounds=(\d+)\$)?([^$]*)\$(.*)$/.exec(stored) ?? []
  const salt = Buffer.from(saltText)
  if (id !== '5' && id !== '6') return isSame(expected, md5Crypt(`$${id}$`, password, salt))
  const algorithm = id === '5' ? 'sha256' : 'sha512'
  return isSame(expected, shaCrypt(algorithm, password, salt, Number(rounds)))
}

function md5Crypt(prefix: string, password: Buffer, salt: Buffer): string {
  const inner = Buffer.alloc(password.length, computeDigest('md5', password, salt, password))
  const bits = byBits(password.length, Buffer.alloc(1), password.subarray(0, 1))
  const first = computeDigest('md5', password, Buffer.from(prefix), salt, inner, ...bits)
  return stretch('md5', first, { password, salt, rounds: 1_000 })
}

function shaCrypt(algorithm: Algorithm, password: Buffer, salt: Buffer, rounds: number): string {
  const { length } = password
  const inner = computeDigest(algorithm, password, salt, password)
  const bits = byBits(length, inner, password)
  const first = computeDigest(algorithm, password, salt, Buffer.alloc(length, inner), ...bits)
  const scrambled = (bytes: Buffer, times: number): Buffer =>
    Buffer.alloc(bytes.length, computeDigest(algorithm, ...Array<Buffer>(times).fill(bytes)))
  return stretch(algorithm, first, {
    password: scrambled(password, length),
    salt: scrambled(salt, 16 + first.readUInt8(0)),
    rounds,
  })
}

/** One item for each bit of `count`, from the lowest. */
function byBits(count: number, one: Buffer, zero: Buffer): readonly Buffer[] {
  const items: Buffer[] = []
  for (let left = count; left > 0; left >>= 1) items.push(left & 1 ? one : zero)
  return items
}

/** Runs the rounds that all three algorithms share, and encodes the result. */
function stretch(
  algorithm: Algorithm,
  first: Buffer,
  parts: { readonly password: Buffer; readonly salt: Buffer; readonly rounds: number },
): string {
  const { password, salt, rounds } = parts
  let digest = first
  for (let round = 0; round < rounds; round++) {
    const [start, end] = round % 2 ? [password, digest] : [digest, password]
    const middle = [round % 3 ? salt : NOTHING, round % 7 ? password : NOTHING]
    digest = computeDigest(algorithm, start, ...middle, end)
  }
  const order = ORDERS[algorithm].split(' ')
  let bits = order.reduceRight((sum, at) => (sum << 8n) | BigInt(digest.readUInt8(Number(at))), 0n)
  let text = ''
  for (; 6 * text.length < 8 * digest.length; bits >>= 6n) text += ALPHABET[Number(bits & 63n)]
  return text
}

function computeDigest(algorithm: string, ...parts: readonly Buffer[]): Buffer {
  return hash(algorithm, Buffer.concat(parts), 'buffer')
}

function isSame(a: string | Buffer, b: string | Buffer): boolean {
  return timingSafeEqual(hash('sha256', a, 'buffer'), hash('sha256', b, 'buffer'))
}

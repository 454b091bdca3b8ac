// How rows and weights lie in the slots of a BFV ciphertext (docs/extras/learning.md, "Encrypted predictions").
import { hash } from 'node:crypto'

export const SLOTS = 8192
/** Inputs and weights are multiplied by this and rounded. */
export const SCALE = 2 ** 14
/** Scores wrap around just below ±512. The margin covers rounding. */
export const MAX_SCORE = 500
export const REQUEST_BYTES = 131_266
const ANSWER_BYTES = 131_185
/** The most ciphertexts in the answer to one request. */
export const MAX_ANSWERS = 32

/** A request is a header, the coefficients, another header and a seed. */
const [HEAD_BYTES, SEED_HEAD_AT, SEED_BYTES] = [113, 131_185, 64]
const HEADERS_SHA256 = 'a700a269f0034eab3bddb22b9b0166964b2529fcbef85e9230f704c37f539d87'
const ANSWER_HEAD_SHA256 = '9652fb30290120ebff739393046ecaa662b9a88223242a4002c929bc6833987d'

/** A block of slots holds one row's inputs for one class. The last slot stays zero, which reveals a damaged answer. */
export class Layout {
  /** The inputs of a row, with the bias. */
  readonly width: number
  readonly classes: number
  /** The rows in one ciphertext. */
  readonly rows: number
  /** The ciphertexts that answer one. */
  readonly answers: number
  readonly #copies: number

  constructor(width: number, classes: number) {
    const blocks = Math.floor((SLOTS - 1) / width)
    this.width = width
    this.classes = classes
    this.#copies = Math.min(classes, blocks)
    this.rows = Math.floor(blocks / this.#copies)
    this.answers = Math.ceil(classes / this.#copies)
  }

  *blocks(answer: number): Generator<{ start: number; row: number; label: number }> {
    for (let block = 0; block < this.rows * this.#copies; block++) {
      const label = answer * this.#copies + (block % this.#copies)
      if (label < this.classes) yield { start: block * this.width, row: Math.floor(block / this.#copies), label }
    }
  }
}

/** This SEAL is not hardened against hostile data, so it gets only bytes whose sizes, types and flags are all as expected. */
export function isRequest(bytes: Uint8Array): boolean {
  const headers = [bytes.subarray(0, HEAD_BYTES), bytes.subarray(SEED_HEAD_AT, -SEED_BYTES)]
  return bytes.length === REQUEST_BYTES && hash('sha256', Buffer.concat(headers)) === HEADERS_SHA256
}

/** The client's SEAL holds the secret key and the rows, so it must not parse a header of the node's choice either. */
export function isAnswer(bytes: Uint8Array): boolean {
  return bytes.length === ANSWER_BYTES && hash('sha256', bytes.subarray(0, HEAD_BYTES)) === ANSWER_HEAD_SHA256
}

import { CodedError } from '../../protocols/shared/errors.ts'
import { cidOf, hex } from '../chain/cid.ts'
import { equalBytes } from './bytes.ts'
import { bytesOf, cidBytesOf, decodeWithin, listOf, textOf, tupleOf, wholeOf } from './read.ts'

/** A node of a cell's state has far fewer entries; each is a key, a value and a link. */
const MAX_LISTED = 16_384
const NODE = { maxBytes: 2_097_152, maxItems: 4 * MAX_LISTED }
/** A tree of a million entries is some six deep. */
export const MAX_PATH = 64

/** The first byte of a list of three. A node is a list of four. */
const OPENING = 0x83

/** Returns the key that stands for `[salt, key, value]` in a cell's tree of proofs. */
export function saltedKey(opening: Uint8Array): string {
  return `salted/${hex(cidOf(opening).subarray(4))}`
}

/**
 * Returns the value of a key in a cell's state, proven by the attested root alone.
 *
 * @param root - the CID that the cell has attested, 36 bytes
 * @param path - blocks from the root to the key, or to where it would be; for a salted entry, its opening follows
 * @returns undefined where the tree has no such key, which proves nothing about a salted entry
 * @throws {CodedError} E_LIGHT_PATH, E_LIGHT_FILE: the blocks prove nothing
 */
export function entryIn(root: Uint8Array, key: string, path: readonly Uint8Array[]): Uint8Array | undefined {
  const opening = path.at(-1)
  if (opening?.[0] !== OPENING) return valueAt(root, key, path)
  const [, opened, value] = tupleOf('an opened entry', decodeWithin('an opened entry', opening, NODE), 3)
  if (opened !== key || valueAt(root, saltedKey(opening), path.slice(0, -1)) === undefined)
    throw astray('they prove a different entry')
  return bytesOf('a value', value!)
}

function valueAt(root: Uint8Array, key: string, path: readonly Uint8Array[]): Uint8Array | undefined {
  let wanted: Uint8Array | undefined = root
  for (const [depth, block] of path.entries()) {
    if (wanted === undefined || !equalBytes(cidOf(block), wanted)) throw astray(`block ${depth + 1} is not on the path`)
    const { keys, values, links } = nodeOf(block)
    const at = keys.findIndex((each) => each >= key)
    const isHere = keys[at] === key
    if (isHere && depth === path.length - 1) return values[at]
    wanted = isHere ? undefined : links[at === -1 ? keys.length : at]
  }
  if (path.length === 0 || wanted !== undefined) throw astray('they end too early')
  return undefined
}

function nodeOf(block: Uint8Array) {
  const [layer, keys, values, links] = tupleOf('a node of a state', decodeWithin('a node of a state', block, NODE), 4)
  wholeOf('its layer', layer!, 0, 64)
  return {
    keys: listOf('its keys', keys!, MAX_LISTED).map((key) => textOf('a key', key)),
    values: listOf('its values', values!, MAX_LISTED).map((value) => bytesOf('a value', value)),
    links: listOf('its links', links!, MAX_LISTED + 1).map((link) =>
      link === null ? undefined : cidBytesOf('a link', link),
    ),
  }
}

function astray(why: string): CodedError {
  return new CodedError('E_LIGHT_PATH', `the blocks do not lead from the root of the state to the key: ${why}`, {
    hint: 'get the proof again from its source',
  })
}

import { isObject } from '../../../../../protocols/shared/is-object.ts'
import { parseJson } from '../manifest.ts'
import { BadHeader, cutsOf, MAX_TENSORS, need, quoted, type Extent, type Header } from './header.ts'

/** Parsing JSON can take twenty times its size in memory. */
const MAX_JSON_BYTES = 16 * 1_048_576

/** Parses the header of a safetensors file: its length in eight bytes, and a JSON object with an entry for each tensor. */
export function parseSafetensors(head: Buffer, size: number): Header {
  need(head, 8, size)
  const start = 8 + Number(head.readBigUInt64LE())
  if (start <= size && start > MAX_JSON_BYTES) throw new BadHeader('its header is larger than 16 MiB')
  need(head, start, size)
  const entries = parseJson(head.subarray(8, start))
  if (entries === undefined) throw new BadHeader('its header is not a JSON object')
  const names = Object.keys(entries).filter((name) => name !== '__metadata__')
  if (names.length === 0 || names.length > MAX_TENSORS) throw new BadHeader(`it has ${names.length} tensors`)
  const tensors = names.map((name) => tensorOf(name, entries[name], start))
  const cuts = cutsOf(tensors, size)
  // The format forbids gaps, in which another kind of file could hide.
  if (tensors.reduce((sum, { begin, end }) => sum + end - begin, start) !== size)
    throw new BadHeader('it has bytes that belong to no tensor')
  const largest = tensors.reduce((a, b) => (b.end - b.begin > a.end - a.begin ? b : a))
  return { cuts, quantisation: largest.dtype }
}

function tensorOf(name: string, entry: unknown, start: number): Extent & { dtype: string } {
  const { dtype, shape, data_offsets: offsets } = isObject(entry) ? entry : ({} as Record<string, unknown>)
  if (typeof dtype !== 'string' || !isCounts(shape) || !isCounts(offsets) || offsets.length !== 2)
    throw new BadHeader(`the tensor ${quoted(name)} has no valid type, shape and offsets`)
  const [begin, end] = offsets as [number, number]
  // Every type but BOOL has its number of bits in its name, as in BF16 and F8_E4M3.
  const bits = dtype === 'BOOL' ? 8 : Number(/^[A-Z]{1,2}(\d{1,2})(_\w{1,12})?$/.exec(dtype)?.[1])
  if (shape.reduce((count, length) => count * length, bits) !== 8 * (end - begin))
    throw new BadHeader(`the offsets of the tensor ${quoted(name)} do not match its type and shape`)
  return { name, dtype, begin: start + begin, end: start + end }
}

function isCounts(value: unknown): value is number[] {
  return Array.isArray(value) && value.every((one) => Number.isSafeInteger(one) && one >= 0)
}

import { extended, join, leb, Reader, type Part } from './binary.ts'
import { readInstruction, type Kind } from './instructions.ts'

/** The indexes of the globals that are added to a module. `fuel` is undefined if the job sets no fuel. */
export interface Globals {
  fuel: number | undefined
  wasDenied: number
}

/** A loop counts in a local and pays for this many rounds at once, because a global is slow in a tight loop. */
const ROUNDS = 64
const [IF, END, UNREACHABLE] = [[0x04, 0x40], 0x0b, 0x00] as const
const get = (local: number): number[] => [0x20, ...leb(local)]
const set = (local: number): number[] => [0x21, ...leb(local)]
const tee = (local: number): number[] => [0x22, ...leb(local)]
const i32 = (value: number): number[] => [0x41, ...leb(value, true)]
const NAN_32 = [0, 0, 0xc0, 0x7f]
const NAN_64 = [0, 0, 0, 0, 0, 0, 0xf8, 0x7f]

/** `fuel -= amount; if (fuel < 0) trap` */
function pay(fuel: number, amount: number): number[] {
  const read = [0x23, ...leb(fuel)]
  const subtract = [...read, 0x42, ...leb(amount, true), 0x7d, 0x24, ...leb(fuel)]
  return [...subtract, ...read, 0x42, 0, 0x53, ...IF, UNREACHABLE, END]
}

/** `if (value != value) value = NaN` */
const scalarNaN = (local: number, notEqual: number, nan: number[]): number[] =>
  [tee(local), get(local), notEqual, IF, nan, set(local), END, get(local)].flat()

/** `bitselect(value, NaN, value == value)` */
const vectorNaN = (local: number, equal: number, nans: number[][]): number[] =>
  [tee(local), 0xfd, 12, ...nans, get(local), get(local), 0xfd, equal, 0xfd, 82].flat()

/** Returns the type of the local that an instruction's check needs, and the code that follows the instruction. */
function checkOf(kind: Kind, local: number, { fuel, wasDenied }: Globals): [type: number, code: number[]] {
  if (kind === 'f32') return [0x7d, scalarNaN(local, 0x5c, [0x43, ...NAN_32])]
  if (kind === 'f64') return [0x7c, scalarNaN(local, 0x62, [0x44, ...NAN_64])]
  if (kind === 'f32x4') return [0x7b, vectorNaN(local, 65, [NAN_32, NAN_32, NAN_32, NAN_32])]
  if (kind === 'f64x2') return [0x7b, vectorNaN(local, 71, [NAN_64, NAN_64])]
  // `if (pages == -1) wasDenied = 1`
  if (kind === 'grow')
    return [0x7f, [tee(local), 0x41, 0x7f, 0x46, IF, i32(1), 0x24, leb(wasDenied), END, get(local)].flat()]
  // `if (++rounds % ROUNDS == 0) pay(ROUNDS)`
  return [0x7f, [get(local), i32(1), 0x6a, tee(local), i32(ROUNDS - 1), 0x71, 0x45, IF, pay(fuel!, ROUNDS), END].flat()]
}

/** The bits of a NaN cannot be observed if the next instruction only computes with it or compares it. */
const hidesNaN = (kind: Kind): boolean => kind === 'f32' || kind === 'f64' || kind === 'compare'

/** Adds fuel, canonical NaNs and a note of denied memory to one function. Added locals and globals come last. */
export function rewriteBody(body: Uint8Array, parameters: number, globals: Globals): Uint8Array {
  const reader = new Reader(body)
  let locals = parameters
  reader.list(() => [(locals += reader.number()), reader.type()])
  const declared = body.subarray(0, reader.at)
  const checks = new Map<Kind, [type: number, code: number[]]>()
  const parts: Part[] = []
  let [copied, hasCalls] = [reader.at, false]
  for (let previous: Kind = 'other'; !reader.isDone;) {
    const start = reader.at
    const kind = readInstruction(reader)
    const isSkipped = previous === 'loop' ? globals.fuel === undefined : hidesNaN(previous) && hidesNaN(kind)
    if (previous !== 'other' && previous !== 'call' && previous !== 'compare' && !isSkipped) {
      parts.push(
        body.subarray(copied, start),
        checks.getOrInsertComputed(previous, () => checkOf(previous, locals++, globals))[1],
      )
      copied = start
    }
    hasCalls ||= kind === 'call'
    previous = kind
  }
  const added = [...checks.values()].map(([type]) => [1, type])
  // A function that calls none can take long only in its loops.
  const entry = hasCalls && globals.fuel !== undefined ? pay(globals.fuel, 1) : []
  return join([extended(declared, added), entry, ...parts, body.subarray(copied)])
}

import { outOfMemory, Stop, type Task } from '../task.ts'
import { extended, join, leb, Reader, sized, unsupported } from './binary.ts'
import { rewriteBody, type Globals } from './function-body.ts'

const SECTION = { type: 1, import: 2, function: 3, table: 4, memory: 5, global: 6, export: 7, code: 10 }
const PAGE_BYTES = 65_536
const MAX_TABLES = 4
const MAX_TABLE_ENTRIES = 1_000_000
const EMPTY_LIST = Uint8Array.of(0)

export const WASI_MODULE = 'wasi_snapshot_preview1'
/** The names under which the added globals are exported. */
export const [FUEL, WAS_DENIED] = ['kairos:fuel', 'kairos:denied']

export const isModule = (bytes: Uint8Array): boolean => Buffer.from('\0asm').equals(bytes.subarray(0, 4))

const invalid = (message: string): Stop => new Stop('invalid', message)

function validate(bytes: Uint8Array): void {
  if (bytes[6] === 1) throw invalid('this is a WebAssembly component; build a module for WASI preview 1 (wasip1)')
  if (!WebAssembly.validate(bytes)) throw invalid('the file is not a valid WebAssembly module')
}

function checkImports(reader: Reader): void {
  reader.list(() => {
    const [module, name] = [reader.name(), reader.name()]
    if (module !== WASI_MODULE || reader.byte() !== 0)
      throw invalid(`the module imports ${module}.${name}, but a job may import only functions of ${WASI_MODULE}`)
    reader.number()
  })
}

function checkExports(reader: Reader): void {
  const kinds = new Map(reader.list(() => [reader.name(), [reader.byte(), reader.number()][0]] as const))
  if (kinds.get('_start') !== 0 || kinds.get('memory') !== 2)
    throw invalid('the module is not a WASI command: it must export "_start" and "memory"')
}

/** Gives a memory or a table a maximum of at most `cap`. */
function capped(reader: Reader, cap: number, tooLarge: Stop): number[] {
  const flags = reader.byte()
  if (flags > 1) throw unsupported(flags & 2 ? 'shared memory for threads' : '64-bit addresses')
  const minimum = reader.number()
  if (minimum > cap) throw tooLarge
  return [1, ...leb(minimum), ...leb(Math.min(flags === 1 ? reader.number() : cap, cap))]
}

function cappedMemory(reader: Reader, memoryBytes: number): Uint8Array {
  if (reader.number() !== 1) throw unsupported('several memories')
  return join([[1], capped(reader, Math.floor(memoryBytes / PAGE_BYTES), outOfMemory({ memoryBytes }))])
}

function cappedTables(reader: Reader): Uint8Array {
  const tables = reader.list(() => {
    const type = reader.byte()
    if (type !== 0x70 && type !== 0x6f) throw unsupported('a table of typed references')
    return [type, ...capped(reader, MAX_TABLE_ENTRIES, unsupported('a table of more than a million entries'))]
  })
  if (tables.length > MAX_TABLES) throw unsupported(`more than ${MAX_TABLES} tables`)
  return extended(EMPTY_LIST, tables)
}

/** Returns the number of parameters of each function that the module defines. */
function parameterCounts(types: Reader, functions: Reader): number[] {
  const counts = types.list(() => {
    if (types.byte() !== 0x60) throw unsupported('garbage-collected types')
    const parameters = types.list(() => types.type()).length
    types.list(() => types.type())
    return parameters
  })
  return functions.list(() => counts[functions.number()]!)
}

/**
 * Admits a WASI command and rewrites it so that its memory is capped, its NaNs are the same on every processor, and it
 * pays fuel. The original is validated first, so its own code cannot name the globals and locals that are added.
 *
 * @throws {Stop} with the reason for a refusal
 */
export function instrument(bytes: Uint8Array, { memoryBytes, fuel }: Pick<Task, 'memoryBytes' | 'fuel'>): Uint8Array {
  validate(bytes)
  const file = new Reader(bytes.subarray(8))
  const sections: [id: number, content: Uint8Array][] = []
  while (!file.isDone) sections.push([file.byte(), file.sized()])
  const section = (id: number): Reader => new Reader(sections.find(([other]) => other === id)?.[1] ?? EMPTY_LIST)
  checkImports(section(SECTION.import))
  checkExports(section(SECTION.export))
  const parameters = parameterCounts(section(SECTION.type), section(SECTION.function))
  const first = section(SECTION.global).number()
  const globals: Globals = { fuel: fuel === undefined ? undefined : first, wasDenied: first + 1 }
  const encoded = (id: number, content: Uint8Array): Uint8Array => join([[id], sized(content)])
  const parts = sections.flatMap(([id, content]) => {
    const reader = new Reader(content)
    if (id === SECTION.global) return []
    if (id === SECTION.memory) return encoded(id, cappedMemory(reader, memoryBytes))
    if (id === SECTION.table) return encoded(id, cappedTables(reader))
    if (id === SECTION.code) {
      const bodies = reader.list(() => reader.sized()).map((body, at) => rewriteBody(body, parameters[at]!, globals))
      return encoded(id, extended(EMPTY_LIST, bodies.map(sized)))
    }
    if (id !== SECTION.export) return encoded(id, content)
    // The globals come right before the exports, and the module may have had none.
    const added = [
      [0x7e, 1, 0x42, ...leb(fuel ?? 0, true), 0x0b],
      [0x7f, 1, 0x41, 0, 0x0b],
    ]
    const names = [FUEL, WAS_DENIED].map((name, at) => join([sized(Buffer.from(name)), [3], leb(first + at)]))
    return [
      encoded(SECTION.global, extended(section(SECTION.global).bytes, added)),
      encoded(id, extended(content, names)),
    ]
  })
  return join([bytes.subarray(0, 8), ...parts])
}

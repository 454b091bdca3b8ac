import { Stop } from '../task.ts'

export const unsupported = (what: string): Stop =>
  new Stop('invalid', `the module uses ${what}, which jobs do not support`)

/** Reads the WebAssembly binary format. The engine must have validated the bytes. */
export class Reader {
  readonly bytes: Uint8Array
  at = 0

  constructor(bytes: Uint8Array) {
    this.bytes = bytes
  }

  get isDone(): boolean {
    return this.at >= this.bytes.length
  }

  byte(): number {
    return this.bytes[this.at++]!
  }

  /** Reads an unsigned LEB128 number. It also skips a signed one. */
  number(): number {
    for (let value = 0, scale = 1; ; scale *= 128) {
      const byte = this.byte()
      value += (byte & 0x7f) * scale
      if (!(byte & 0x80)) return value
    }
  }

  /** Reads bytes that are preceded by their length. */
  sized(): Uint8Array {
    const length = this.number()
    return this.bytes.subarray(this.at, (this.at += length))
  }

  name(): string {
    return Buffer.from(this.sized()).toString()
  }

  list<Item>(read: () => Item): Item[] {
    return Array.from({ length: this.number() }, read)
  }

  /** Skips a value type or a block type. */
  type(): void {
    const first = this.bytes[this.at]
    if (first === 0x63 || first === 0x64) this.at++
    this.number()
  }

  rest(): Uint8Array {
    return this.bytes.subarray(this.at)
  }
}

/** Encodes a number that is not negative. A signed one needs a clear bit above its highest. */
export function leb(value: number, isSigned = false): number[] {
  const bytes: number[] = []
  for (; value >= (isSigned ? 64 : 128); value = Math.floor(value / 128)) bytes.push((value % 128) | 0x80)
  return [...bytes, value]
}

export type Part = Uint8Array | readonly number[]

export function join(parts: readonly Part[]): Uint8Array {
  const whole = new Uint8Array(parts.reduce((sum, part) => sum + part.length, 0))
  let at = 0
  for (const part of parts) {
    whole.set(part, at)
    at += part.length
  }
  return whole
}

export const sized = (bytes: Uint8Array): Uint8Array => join([leb(bytes.length), bytes])

/** Appends items to an encoded list. */
export function extended(list: Uint8Array, items: readonly Part[]): Uint8Array {
  const reader = new Reader(list)
  return join([leb(reader.number() + items.length), reader.rest(), ...items])
}

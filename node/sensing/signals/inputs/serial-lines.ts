import { MAX_MESSAGE_BYTES } from './payload.ts'
import type { SignalSettings } from '../routes.ts'

/** Text from a device is printable ASCII or UTF-8. Other bytes mean noise or a wrong speed. */
// oxlint-disable-next-line no-control-regex
const NOISE = /[\x00-\x08\x0b-\x1f\x7f\ufffd]/

interface Receiver {
  /** Gets each line in the form of an MQTT message. */
  onMessage(message: string): void
  onBad(problem: string): void
}

/** Cuts the bytes of a serial port into lines, which end in CR, LF or both. It holds at most one line. */
export class SerialLines {
  readonly #hasColumns: boolean
  readonly #receiver: Receiver
  readonly #line = Buffer.alloc(MAX_MESSAGE_BYTES)
  #length = 0
  #isSkipping = false

  constructor({ field }: Pick<SignalSettings, 'field'>, receiver: Receiver) {
    this.#hasColumns = field !== undefined
    this.#receiver = receiver
  }

  /** Ignores the bytes up to the next end of a line. */
  skipLine(): void {
    this.#isSkipping = true
  }

  push(chunk: Uint8Array): void {
    for (const byte of chunk) {
      if (byte === 0x0a || byte === 0x0d) this.#endLine()
      else if (this.#isSkipping) continue
      else if (this.#length < MAX_MESSAGE_BYTES) this.#line[this.#length++] = byte
      else {
        this.#receiver.onBad(`a line is longer than ${MAX_MESSAGE_BYTES} bytes; check --baud`)
        this.skipLine()
      }
    }
  }

  #endLine(): void {
    const line = this.#isSkipping ? '' : this.#line.toString('utf8', 0, this.#length).trim()
    this.#length = 0
    this.#isSkipping = false
    if (NOISE.test(line)) this.#receiver.onBad('a line is not text; check --baud and the cable')
    else if (line !== '') this.#receiver.onMessage(this.#hasColumns ? withColumns(line) : line)
  }
}

/** Turns `1.5,20` and `volts:1.5 amps:20`, which sketches print for Arduino's plotter, into a JSON object. */
function withColumns(line: string): string {
  if (/^[[{]/.test(line)) return line
  const columns = line
    .split(/[:=]/)
    .map((part) => part.trim())
    .join(':')
    .split(/\s+(?:[,;]\s*)?|[,;]\s*/)
  if (columns.length === 1 && !line.includes(':') && !line.includes('=')) return line
  return JSON.stringify(
    Object.fromEntries(columns.map((column, at) => (column.includes(':') ? column.split(':', 2) : [at, column]))),
  )
}

import { sha256 } from '../../../protocols/shared/sha256.ts'

const MARK_BYTES = 8

/** Returns the stored form of a record that consensus depends on: its body, followed by a mark over key and body. */
export function marked(key: Uint8Array, body: Uint8Array): Uint8Array {
  return Buffer.concat([body, markOf(key, body)])
}

/** @returns the body; undefined where it does not match its mark */
export function unmarked(key: Uint8Array, record: Uint8Array): Uint8Array | undefined {
  const body = record.subarray(0, Math.max(0, record.byteLength - MARK_BYTES))
  return markOf(key, body).every((byte, at) => byte === record[body.byteLength + at]) ? body : undefined
}

// Not a CRC: the database's own covers this record, and a CRC over bytes that end in their CRC proves nothing.
function markOf(key: Uint8Array, body: Uint8Array): Uint8Array {
  return sha256(Buffer.concat([key, body]), MARK_BYTES)
}

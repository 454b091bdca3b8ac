/**
 * etcd's Go client before 3.5 may send a whole URL or a socket's path as `:authority`. Node rejects the slashes and has no
 * option to allow them, so we replace them in the first request. Later requests refer to it through HPACK's table.
 */
import type { Socket } from 'node:net'
import { withValidAuthority } from './hpack.ts'

const PREFACE_BYTES = 24
const HEAD_BYTES = 9
const [HEADERS, SETTINGS] = [1, 4]
const [ACK, PADDED_OR_PRIORITY] = [0x01, 0x28]
const EMPTY_SETTINGS = Buffer.of(0, 0, 0, SETTINGS, 0, 0, 0, 0, 0)
const MAX_OPENING_BYTES = 131_072

/**
 * Reads a connection up to its first request. Go's client begins with empty settings and sends no request before it has
 * the server's, so it gets empty ones from here, and their acknowledgement is removed again.
 *
 * @param done - called when the socket is paused again, with all its bytes unread
 */
export function openConnection(socket: Socket, done: (wasRepaired: boolean) => void): void {
  let seen = Buffer.alloc(0)
  let hasGreeted = false
  const finish = (bytes: Buffer, wasRepaired: boolean): void => {
    socket.off('data', onData).pause().unshift(bytes)
    done(wasRepaired)
  }
  const onData = (chunk: Buffer): void => {
    seen = Buffer.concat([seen, chunk])
    if (seen.length < PREFACE_BYTES + HEAD_BYTES) return
    if (!seen.subarray(PREFACE_BYTES, PREFACE_BYTES + HEAD_BYTES).equals(EMPTY_SETTINGS)) return finish(seen, false)
    if (!hasGreeted) socket.write(EMPTY_SETTINGS)
    hasGreeted = true
    const { frames, rest } = split(seen.subarray(PREFACE_BYTES))
    const ack = frames.findIndex((frame) => frame[3] === SETTINGS && frame[4] === ACK)
    const request = frames.find((frame) => frame[3] === HEADERS)
    if (ack !== -1 && request !== undefined) {
      const bytes = Buffer.concat([seen.subarray(0, PREFACE_BYTES), ...frames.toSpliced(ack, 1).map(repaired), rest])
      finish(bytes, repaired(request) !== request)
    } else if (seen.length > MAX_OPENING_BYTES) socket.destroy()
  }
  socket.on('data', onData).resume()
}

function split(bytes: Buffer): { frames: Buffer[]; rest: Buffer } {
  const frames: Buffer[] = []
  let at = 0
  while (at + HEAD_BYTES <= bytes.length) {
    const end = at + HEAD_BYTES + bytes.readUIntBE(at, 3)
    if (end > bytes.length) break
    frames.push(bytes.subarray(at, end))
    at = end
  }
  return { frames, rest: bytes.subarray(at) }
}

/** @returns the same frame unless it has an authority with slashes */
function repaired(frame: Buffer): Buffer {
  if (frame[3] !== HEADERS || frame[4]! & PADDED_OR_PRIORITY) return frame
  const block = withValidAuthority(frame.subarray(HEAD_BYTES))
  if (block === undefined) return frame
  const changed = Buffer.concat([frame.subarray(0, HEAD_BYTES), block])
  changed.writeUIntBE(block.length, 0, 3)
  return changed
}

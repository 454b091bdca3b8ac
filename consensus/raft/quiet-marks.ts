import { MESSAGE } from '../../wasm/raft/messages.ts'

export const HEARTBEAT_ANSWER = 9

/** An idle follower answers `ready`. A leader's `quiet` asks it to stop ticking, and the same answer says that it has. */
export const MARK = { none: 0, ready: 1, quiet: 2 } as const

/** The tag of the protobuf field 100. The engine does not know this field, so every release skips it. */
const MARK_TAG = [0xa0, 0x06] as const

/** @returns where the leading numbers of a heartbeat or its answer end; -1 for any other message */
function skipNumbers(message: Uint8Array): number {
  if (message[1] !== MESSAGE.heartbeat && message[1] !== HEARTBEAT_ANSWER) return -1
  let at = 0
  while (at < message.length && (message[at]! & 0x87) === 0) {
    do at += 1
    while ((message[at] ?? 0) >= 0x80)
    at += 1
  }
  return at
}

/** Only a heartbeat or its answer takes a mark, and only if it does not carry the context of a read. */
export function takesMark(message: Uint8Array): boolean {
  return skipNumbers(message) === message.length
}

export function addMark(message: Uint8Array, mark: number): Uint8Array {
  return Uint8Array.of(...message, ...MARK_TAG, mark)
}

export function readMark(message: Uint8Array): number {
  const at = skipNumbers(message)
  const hasMark = at === message.length - 3 && message[at] === MARK_TAG[0] && message[at + 1] === MARK_TAG[1]
  return hasMark ? message[at + 2]! : MARK.none
}

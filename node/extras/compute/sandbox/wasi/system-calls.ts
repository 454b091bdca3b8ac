import { createCipheriv, randomBytes } from 'node:crypto'
import type { Task } from '../task.ts'
import { ERRNO, fail } from './errno.ts'
import type { Calls, Process } from './process.ts'

const TICK_NS = 1000n
const [SUBSCRIPTION_BYTES, EVENT_BYTES, MAX_SUBSCRIPTIONS] = [48, 32, 4096]

/** Thrown by `proc_exit`. */
export class Exit {
  readonly code: number

  constructor(code: number) {
    this.code = code
  }
}

function listCalls(process: Process, prefix: string, texts: readonly string[]): Calls {
  const items = texts.map((text) => Buffer.from(`${text}\0`))
  return {
    [`${prefix}_sizes_get`](count: number, size: number) {
      process.put32(count, items.length)
      process.put32(size, Buffer.concat(items).length)
    },
    [`${prefix}_get`](pointers: number, address: number) {
      for (const [at, item] of items.entries()) {
        process.put32(pointers + 4 * at, address)
        address += item.copy(process.bytes(address, item.length))
      }
    },
  }
}

/** Files are always ready. If the program waits only for clocks, the time jumps to the first of them. */
function poll(process: Process, subscriptions: number, events: number, count: number): number {
  if (count <= 0 || count > MAX_SUBSCRIPTIONS) fail('INVAL')
  const waits = Array.from({ length: count }, (_, at) => {
    const bytes = Buffer.from(process.bytes(subscriptions + at * SUBSCRIPTION_BYTES, SUBSCRIPTION_BYTES))
    const timeNs = bytes.readBigUInt64LE(24) + (bytes[40]! & 1 ? 0n : process.nowNs)
    return { bytes, type: bytes[8]!, dueNs: bytes[8] === 0 ? timeNs : 0n }
  })
  const firstNs = waits.reduce((first, { dueNs }) => (dueNs < first ? dueNs : first), waits[0]!.dueNs)
  if (firstNs > process.nowNs) process.nowNs = firstNs
  const due = waits.filter(({ dueNs }) => dueNs <= process.nowNs)
  for (const [at, { bytes, type }] of due.entries()) {
    const event = process.bytes(events + at * EVENT_BYTES, EVENT_BYTES).fill(0)
    bytes.copy(event, 0, 0, 8)
    event[10] = type
    if (type === 0) continue
    const file = process.descriptors.get(bytes.readUInt32LE(16))
    if (file === undefined) event[8] = ERRNO.BADF
    else if (type === 1) event.writeBigUInt64LE(BigInt(Math.max(0, file.inode.size - file.offset)), 16)
  }
  return due.length
}

/** Arguments, the clock, randomness and sockets. None of them tells anything about the host. */
export function systemCalls(process: Process, { args, env, seed }: Pick<Task, 'args' | 'env' | 'seed'>): Calls {
  const random = createCipheriv('aes-128-ctr', seed ?? randomBytes(16), Buffer.alloc(16))
  const clock = (id: number, value: bigint): bigint => (id >>> 0 > 3 ? fail('INVAL') : value)
  const noSocket = (fd: number): never => fail(process.get(fd) && 'NOTSOCK')
  const variables = Object.entries(env).map(([name, value]) => `${name}=${value}`)
  return {
    ...listCalls(process, 'args', ['job', ...args]),
    ...listCalls(process, 'environ', variables.sort()),
    clock_res_get: (id: number, result: number) => process.put64(result, clock(id, TICK_NS)),
    clock_time_get: (id: number, _precision: bigint, result: number) =>
      process.put64(result, clock(id, (process.nowNs += TICK_NS))),
    poll_oneoff: (subscriptions: number, events: number, count: number, result: number) =>
      process.put32(result, poll(process, subscriptions, events, count)),
    random_get(address: number, length: number) {
      const into = process.bytes(address, length).fill(0)
      for (let at = 0; at < into.length; at += 65_536) into.set(random.update(into.subarray(at, at + 65_536)), at)
    },
    proc_exit(code: number) {
      throw new Exit(code >>> 0)
    },
    proc_raise: () => fail('NOSYS'),
    sched_yield() {},
    sock_accept: noSocket,
    sock_recv: noSocket,
    sock_send: noSocket,
    sock_shutdown: noSocket,
  }
}

import { once } from 'node:events'
import { readdirSync, readFileSync, readlinkSync } from 'node:fs'
import { connect, createServer, type Server, type Socket } from 'node:net'

/**
 * In `inbound` nothing reaches the node any more, in `outbound` nothing comes from it. In `loss` three packets of ten are
 * lost both ways, and the others take 40 ms.
 */
export type Fault = 'inbound' | 'outbound' | 'both' | 'loss'

const LOSS = 0.3
const DELAY_MS = 40
/** TCP sends a lost packet again after this time, and waits twice as long each time that it is lost again. */
const RETRANSMISSION_MS = 200
const PACKET_BYTES = 1_448

interface Pair {
  caller: Socket
  called: Socket
  callerPid: number | undefined
  /** Those whose last bytes are still under way: the next ones wait behind them. */
  late: Set<Socket>
}

/**
 * The only way to a node: where its peers are told to find it. Bytes of a direction that is cut wait, as those that are
 * not acknowledged do in TCP, and who connects meanwhile hangs. Bytes that are lost come late.
 */
export class Wire {
  readonly #server: Server
  readonly #target: number
  readonly #pairs = new Set<Pair>()
  #faultOf: (callerPid: number | undefined) => Fault | undefined = () => undefined

  private constructor(server: Server, target: number) {
    this.#server = server
    this.#target = target
  }

  /** @param target - port of the node on loopback */
  static async open(target: number): Promise<Wire> {
    const server = createServer({ pauseOnConnect: true })
    const wire = new Wire(server, target)
    server.on('connection', (caller) => wire.#onConnection(caller))
    server.listen(0, '127.0.0.1')
    await once(server, 'listening')
    return wire
  }

  get port(): number {
    const address = this.#server.address()
    if (address === null || typeof address === 'string') throw new Error('the wire is closed')
    return address.port
  }

  /** @param of - what happens to a caller, as the called node sees it; the pid is undefined where nobody knows who calls */
  disturb(of: (callerPid: number | undefined) => Fault | undefined): void {
    this.#faultOf = of
    for (const pair of this.#pairs) this.#flow(pair)
  }

  /** Ends every connection at once, as a router that is switched off. */
  hangUp(): void {
    for (const { caller, called } of this.#pairs) for (const socket of [caller, called]) socket.destroy()
  }

  close(): void {
    this.hangUp()
    this.#server.close()
  }

  #onConnection(caller: Socket): void {
    const called = connect(this.#target, '127.0.0.1')
    const end = () => {
      caller.destroy()
      called.destroy()
    }
    const pair: Pair = { caller, called, callerPid: callerOf(caller), late: new Set() }
    // A close arrives after the bytes that are still under way.
    for (const socket of [caller, called]) socket.on('error', end).on('close', () => pair.late.has(socket) || end())
    this.#pairs.add(pair)
    caller.on('close', () => this.#pairs.delete(pair))
    caller.on('data', (bytes) => this.#carry(pair, caller, bytes))
    called.on('data', (bytes) => this.#carry(pair, called, bytes))
    this.#flow(pair)
  }

  #carry(pair: Pair, from: Socket, bytes: Buffer): void {
    const to = from === pair.caller ? pair.called : pair.caller
    if (this.#faultOf(pair.callerPid) !== 'loss') return void to.write(bytes)
    pair.late.add(from)
    this.#flow(pair)
    setTimeout(() => {
      to.write(bytes)
      pair.late.delete(from)
      if (from.destroyed) return void to.destroy()
      // TCP sends all bytes that have waited together. `read` emits them as one chunk, whereas `resume` would emit each
      // write separately, and the wire would carry only five writes a second.
      if (this.#faultOf(pair.callerPid) === 'loss') from.read(from.readableLength)
      this.#flow(pair)
    }, lateness(bytes.byteLength))
  }

  #flow({ caller, called, callerPid, late }: Pair): void {
    const fault = this.#faultOf(callerPid)
    if (fault === 'inbound' || fault === 'both' || late.has(caller)) caller.pause()
    else caller.resume()
    if (fault === 'outbound' || fault === 'both' || late.has(called)) called.pause()
    else called.resume()
  }
}

/** @returns how long so many bytes are under way on a link with losses, until the last packet of them has come */
function lateness(bytes: number): number {
  let ms = DELAY_MS
  let packets = Math.ceil(bytes / PACKET_BYTES)
  for (let pause = RETRANSMISSION_MS; ; pause *= 2) {
    packets = Array.from({ length: packets }, Math.random).filter((chance) => chance < LOSS).length
    if (packets === 0) return ms
    ms += pause
  }
}

/**
 * The search is synchronous, because nodes share this event loop. On a busy machine, a turn of the loop for each read would
 * take longer than the caller's handshake may.
 *
 * @returns the process at the other end of a connection on loopback
 */
function callerOf({ remotePort = 0, localPort = 0 }: Socket): number | undefined {
  const addressOf = (port: number): string => `0100007F:${port.toString(16).toUpperCase().padStart(4, '0')}`
  const [from, to] = [addressOf(remotePort), addressOf(localPort)]
  const rows = readFileSync('/proc/net/tcp', 'latin1')
    .split('\n')
    .map((row) => row.trim().split(/\s+/))
  // Linux gives one port to connections with different destinations, and lists closed ones for another minute.
  const inode = rows.find((row) => row[1] === from && row[2] === to)?.[9]
  if (inode === undefined) return undefined
  const pids = readdirSync('/proc').map(Number).filter(Number.isInteger)
  return [process.pid, ...pids].find((pid) =>
    unlessGone(() => readdirSync(`/proc/${pid}/fd`))?.some(
      (file) => unlessGone(() => readlinkSync(`/proc/${pid}/fd/${file}`)) === `socket:[${inode}]`,
    ),
  )
}

/** A process may end, or close a file, at any moment. */
function unlessGone<T>(read: () => T): T | undefined {
  try {
    return read()
  } catch {
    return undefined
  }
}

const OPPOSITE = { inbound: 'outbound', outbound: 'inbound', both: 'both', loss: 'loss' } as const

/** Between one node and all others, whoever called whom; undefined mends all. */
export function disturb(wires: ReadonlyMap<string, Wire>, name: string, pid: number, fault: Fault | undefined): void {
  for (const [called, wire] of wires) {
    const opposite = fault === undefined ? undefined : OPPOSITE[fault]
    wire.disturb((callerPid) => (called === name ? fault : callerPid === pid ? opposite : undefined))
  }
}

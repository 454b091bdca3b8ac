import { setTimeout as delay } from 'node:timers/promises'
import { RPC } from '@libp2p/gossipsub/message'
import type { Ed25519PrivateKey, Libp2p, PeerId, Stream } from '@libp2p/interface'
import { multiaddr } from '@multiformats/multiaddr'
import { createLibp2p } from 'libp2p'
import { createLog } from '../../../node/base/telemetry/log.ts'
import { createMembership, type Membership } from '../../../node/mesh/membership/membership.ts'
import { AddressRanges, LOOPBACK_RANGES } from '../../../node/mesh/network/addresses/address-range.ts'
import { encrypterOf } from '../../../node/mesh/network/transport/encrypter.ts'
import { baseServices, libp2pOptions } from '../../../node/mesh/network/libp2p-options.ts'
import { StatusService } from '../../../node/mesh/network/status-service.ts'
import type { Certificate, Genesis } from '../../../protocols/admission/index.ts'
import { readFrames, sendFrame } from '../../../protocols/shared/frames.ts'
import { openStream } from '../../../protocols/shared/open-stream.ts'
import { PROTOCOL_VERSION } from '../../../protocols/status/index.ts'
import { TimeHandler, TimeLink } from '../../../protocols/time/index.ts'
import { MemorySublevel } from '../../helpers/storage/memory-sublevel.ts'
import { eventually } from '../../helpers/processes.ts'

const GOSSIP = '/meshsub/1.2.0'
const SIGN_PREFIX = Buffer.from('libp2p-pubsub:')
const CLOCK_ROUND_MS = 8000
const DIALS_AT_ONCE = 8
const NO_CONTROL = { ihave: [], iwant: [], graft: [], prune: [], idontwant: [] }
export const LOG = createLog({ level: 'silent', format: 'text' })

export interface HostInit {
  privateKey: Ed25519PrivateKey
  genesis: Genesis
  /** Empty for a founder. */
  chain: Certificate[]
}

/**
 * One node of the crowd, as its peers see it: a key, a loopback socket, admission, status and the mesh clock. It writes
 * gossip's frames itself, so that hundreds of hosts fit into one process.
 */
export class Host {
  readonly privateKey: Ed25519PrivateKey
  readonly libp2p: Libp2p
  readonly membership: Membership
  /** Is told of each gossip frame that arrives. */
  onGossip: (from: PeerId, rpc: RPC) => void = () => undefined
  readonly #status: StatusService
  readonly #stopped = new AbortController()
  readonly #lanes = new Map<string, Promise<Stream>>()
  #sequence = BigInt(Date.now()) * 1_000_000n

  private constructor(privateKey: Ed25519PrivateKey, libp2p: Libp2p, membership: Membership) {
    const { role, cell, name } = membership.self
    const status = { role, cell, name, version: '0.0.0', protocolVersion: PROTOCOL_VERSION, heads: {} }
    this.privateKey = privateKey
    this.libp2p = libp2p
    this.membership = membership
    this.#status = new StatusService({
      libp2p,
      logger: LOG,
      member: (peerId) => membership.member(peerId),
      own: () => ({ ...status, time: Date.now() }),
      onStatus() {},
      onRefused() {},
    })
  }

  static async open(init: HostInit): Promise<Host> {
    const { privateKey } = init
    const membership = createMembership({ ...init, name: 'crowd', store: new MemorySublevel() })
    const options = libp2pOptions({
      config: { listen: ['/ip4/127.0.0.1/tcp/0'], announce: [], maxConnections: 100 },
      encrypters: [await encrypterOf('noise', membership.host)],
      gater: {},
      trusted: new AddressRanges(LOOPBACK_RANGES),
    })
    const libp2p = await createLibp2p({ ...options, privateKey, logger: LOG, services: baseServices() })
    const host = new Host(privateKey, libp2p, membership)
    await libp2p.handle(GOSSIP, (stream, { remotePeer }) => host.#read(stream, remotePeer).catch(() => undefined))
    await host.#status.start()
    await new TimeHandler({ libp2p, state: clockState, udp: () => null, stamp: async () => null, judge() {} }).start()
    await libp2p.start()
    return host
  }

  get key(): Uint8Array {
    return this.privateKey.publicKey.raw
  }

  async close(): Promise<void> {
    this.#stopped.abort()
    await this.#status.stop()
    await this.libp2p.stop()
  }

  /** On a busy machine, a handshake can time out. */
  dial(address: string): Promise<PeerId> {
    const connect = async () => (await this.libp2p.dial(multiaddr(address)).catch(() => undefined))?.remotePeer
    return eventually(`a host connects to ${address}`, connect)
  }

  /** Runs the work again whenever it ends or fails, until the host is closed. */
  repeat(pauseMs: number, work: (signal: AbortSignal) => Promise<void>): void {
    const { signal } = this.#stopped
    const run = async (): Promise<void> => {
      for (await delay(Math.random() * pauseMs); ; await delay(pauseMs, 0, { signal }))
        await work(signal).catch(() => undefined)
    }
    run().catch(() => undefined)
  }

  /** Measures the peer's clock as often as a node does. */
  askTime(peer: PeerId, pings: number): void {
    let link: TimeLink | undefined
    this.repeat(CLOCK_ROUND_MS, async (signal) => {
      if (link?.isOpen !== true) link = await TimeLink.open(this.libp2p, peer, signal)
      for (let ping = 0; ping < pings; ping++) await link.ping()
      await link.state()
    })
  }

  async signGossip(topic: string, data: Uint8Array): Promise<RPC.Message> {
    const seqno = Buffer.alloc(8)
    seqno.writeBigUInt64BE(++this.#sequence)
    const message = { from: this.libp2p.peerId.toMultihash().bytes, data, seqno, topic }
    const signature = await this.privateKey.sign(Buffer.concat([SIGN_PREFIX, RPC.Message.encode(message)]))
    return { ...message, signature }
  }

  /** A frame that cannot be sent is lost, and the next one opens a new stream. */
  gossip(
    to: PeerId,
    { subscriptions = [], messages = [], graft = [] }: Partial<RPC & Pick<RPC.ControlMessage, 'graft'>>,
  ): void {
    const name = to.toString()
    const lane = this.#lanes.get(name) ?? openStream(this.libp2p, to, GOSSIP, { signal: this.#stopped.signal })
    const bytes = RPC.encode({
      subscriptions,
      messages,
      ...(graft.length > 0 && { control: { ...NO_CONTROL, graft } }),
    })
    this.#lanes.set(name, lane)
    lane.then((stream) => sendFrame(stream, bytes)).catch(() => this.#lanes.delete(name))
  }

  async #read(stream: Stream, from: PeerId): Promise<void> {
    for await (const frame of readFrames(stream, { maxFrameBytes: 2 ** 20, maxQueuedBytes: 2 ** 24 }))
      this.onGossip(from, RPC.decode(frame))
  }
}

/** Connects a few hosts at a time. One by one would be slow, and all at once would outlast the handshake's time limit. */
export async function fewAtOnce<Item>(
  items: readonly Item[],
  work: (item: Item, at: number) => Promise<void>,
): Promise<void> {
  const waiting = items.entries()
  const worker = async (): Promise<void> => {
    for (const [at, item] of waiting) await work(item, at)
  }
  await Promise.all(Array.from({ length: DIALS_AT_ONCE }, worker))
}

function clockState() {
  const at = performance.now()
  const time = performance.timeOrigin + at
  return { at, time, host: time, rate: 0, leewayMs: 5, boundMs: 5, hostErrorMs: null, utcBoundMs: null }
}

import { hash } from 'node:crypto'
import { cidOf, genesisState, hex, type ComplexQ30, type MeshState } from '../../../../consensus/chain/index.ts'
import type { Verify } from '../../../../consensus/chain/signed-bytes.ts'
import { asReport, openSummary, type SiteReport } from '../../../../consensus/chain/summaries/summary.ts'
import { compareBytes } from '../../../../consensus/light/bytes.ts'
import { siteReport } from '../../../../node/mesh/chain/epochs/epoch-ports.ts'
import { decodeReport, encodeReport, envelopeCodec } from '../../../../protocols/phase/codec.ts'
import { peerIdOf } from '../../../../protocols/shared/peer-of-key.ts'
import { reportBy, withT } from '../../../unit/protocols/phase/reports.ts'
import { Dice } from '../../dice.ts'
import { VirtualTime } from '../../time.ts'

export const CREATED = 1_700_000_000_000
export const PERIOD_MS = 1000
const PHASE_DOMAIN = 'kairos/phase/1'
const LINK_MS = [5, 50] as const
const LATE_MS = 3000

export interface CrowdOptions {
  readonly seed: number
  /** The number of all nodes. Each one is a site, and the first ones of each cell are its members. */
  readonly sites: number
  readonly cells: number
  /** The number of full nodes in each cell. */
  readonly members: number
  readonly epochs: number
  /** The shares of the messages that are lost, and that are up to three seconds late. */
  readonly loss?: number
  readonly late?: number
  /** The share of the cells that lose their first member in each epoch. */
  readonly lostLeaders?: number
  /** The number of operators that invent sites. */
  readonly liars?: number
  /** The number of members that a thief holds in each of the other cells. */
  readonly stolen?: number
  /** The delay of every message that is not late. By default it varies. */
  readonly linkMs?: number
}

export interface Counts {
  messages: number
  bytes: number
  checks: number
}

/** A node of the crowd. Its counts cover what it sends and what it receives. */
export interface Peer {
  readonly key: Uint8Array
  readonly peerId: string
  readonly counts: Counts
  isDown: boolean
}

export interface Cell {
  readonly name: string
  readonly isLying: boolean
  /** The members come first, in the order in which they propose. */
  readonly sites: readonly Peer[]
  readonly members: readonly Peer[]
}

/** A token stands for a signature. Anybody could make it, but the simulation makes it only for the key's holder. */
export function token(key: Uint8Array, domain: string, body: Uint8Array): Uint8Array {
  return new Uint8Array(hash('sha512', Buffer.concat([key, Buffer.from(`${domain}\0`), body]), 'buffer'))
}

export function peerNamed(name: string): Peer {
  const key = new Uint8Array(hash('sha256', name, 'buffer'))
  return { key, peerId: peerIdOf(key), counts: noCounts(), isDown: false }
}

export function noCounts(): Counts {
  return { messages: 0, bytes: 0, checks: 0 }
}

export function verifierOf({ counts }: Pick<Peer, 'counts'>): Verify {
  return (key, domain, body, signature) => {
    counts.checks++
    return compareBytes(token(key, domain, body), signature) === 0
  }
}

/** The nodes of a crowd, their clock, and the network between them. */
export class CrowdWorld {
  readonly options: CrowdOptions
  readonly time = new VirtualTime()
  readonly dice: Dice
  readonly mesh = cidOf(new TextEncoder().encode('a simulated crowd'))
  readonly cells: readonly Cell[]
  readonly genesis: MeshState
  readonly #peers: Map<string, Peer>
  readonly #opened = new WeakMap<Uint8Array, { value: unknown; checks: number }>()

  constructor(options: CrowdOptions) {
    const { seed, sites, cells, members, liars = 0 } = options
    this.options = options
    this.dice = new Dice(seed)
    this.cells = Array.from({ length: cells }, (_, at) => {
      const name = `cell-${String(at).padStart(2, '0')}`
      const length = Math.floor((sites + at) / cells)
      const peers = Array.from({ length }, (_, site) => peerNamed(`${seed}/${name}/${site}`))
      peers.sort((a, b) => compareBytes(a.key, b.key))
      return { name, isLying: at < liars, sites: peers, members: peers.slice(0, members) }
    })
    this.#peers = new Map(this.cells.flatMap(({ members }) => members.map((peer) => [hex(peer.key), peer] as const)))
    const operators = this.cells.map(({ name, members }) => ({
      name,
      cell: name,
      weight: 1,
      founders: members.map(({ peerId }) => ({ peerId, role: 'full' })),
    }))
    const genesis = { version: 3, created: CREATED, collapseThreshold: 0.5, epochMs: PERIOD_MS, operators }
    this.genesis = genesisState(genesis, this.mesh)
  }

  member(key: Uint8Array): Peer {
    return this.#peers.get(hex(key))!
  }

  /** Sends a message that may be late or lost. */
  send(from: Peer, to: Peer, bytes: number, deliver: () => void): void {
    if (from.isDown) return
    count(from, bytes)
    if (this.dice.chance(this.options.loss ?? 0)) return
    this.time.later(this.delay(), () => {
      if (to.isDown) return
      count(to, bytes)
      deliver()
    })
  }

  /** Counts a message that is repeated until it arrives. */
  hand(from: Peer, to: Peer, bytes: number): void {
    count(from, bytes)
    count(to, bytes)
  }

  delay(): number {
    const { late = 0, linkMs } = this.options
    return this.dice.whole(linkMs ?? LINK_MS[0], this.dice.chance(late) ? LATE_MS : (linkMs ?? LINK_MS[1]))
  }

  async run(ms: number): Promise<void> {
    const until = this.time.now + ms
    // A summariser continues after a promise when it has signed.
    while (this.time.step(until)) await Promise.resolve()
  }

  /** @param signer - differs from the author in a forged report */
  report(author: Peer, epoch: number, t: ComplexQ30, signer = author): Uint8Array {
    const says = { mesh: this.mesh, epoch, seq: epoch, time: CREATED, omega: 2 * Math.PI, periodMs: PERIOD_MS }
    const light = this.#peers.has(hex(author.key)) ? {} : { master: null, alignment: null }
    const body = encodeReport(reportBy({ publicKey: { raw: author.key } }, { ...says, ...withT(t), ...light }))
    return envelopeCodec.encode({ b: body, s: token(signer.key, PHASE_DOMAIN, body) })
  }

  openReport(by: Pick<Peer, 'counts'>, envelope: Uint8Array): SiteReport | undefined {
    return this.#openOnce(by, envelope, (verify) => {
      const { b, s } = envelopeCodec.decode(envelope)
      const report = decodeReport(b)
      return verify(report.author, PHASE_DOMAIN, b, s) ? siteReport(report, envelope) : undefined
    })
  }

  openSummary(by: Pick<Peer, 'counts'>, envelope: Uint8Array): ReturnType<typeof asReport> | undefined {
    return this.#openOnce(by, envelope, (verify) => {
      const summary = openSummary(this.mesh, envelope, verify)
      return summary && asReport(summary)
    })
  }

  /** The result follows from the bytes alone, so it is computed once. Every node is charged for the checks. */
  #openOnce<T>(by: Pick<Peer, 'counts'>, envelope: Uint8Array, open: (verify: Verify) => T): T {
    let opened = this.#opened.get(envelope)
    if (opened === undefined) {
      const counts = noCounts()
      opened = { value: open(verifierOf({ counts })), checks: counts.checks }
      this.#opened.set(envelope, opened)
    }
    by.counts.checks += opened.checks
    return opened.value as T
  }
}

function count({ counts }: Peer, bytes: number): void {
  counts.messages++
  counts.bytes += bytes
}

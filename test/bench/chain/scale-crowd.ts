import { randomBytes } from 'node:crypto'
import { setTimeout as delay } from 'node:timers/promises'
import type { Ed25519PrivateKey, PeerId } from '@libp2p/interface'
import { CID } from 'multiformats/cid'
import type { ProposedBlock } from '../../../consensus/bft/ports.ts'
import { DOMAIN, proposerOf, type ComplexQ30 } from '../../../consensus/chain/index.ts'
import { rosterOf } from '../../../consensus/chain/site-reports.ts'
import {
  asReport,
  sealSummary,
  summariesIn,
  summarise,
  summaryCodec,
} from '../../../consensus/chain/summaries/summary.ts'
import { equalBytes } from '../../../consensus/light/bytes.ts'
import { ChainCounters } from '../../../node/mesh/chain/counters.ts'
import { createEpochPorts } from '../../../node/mesh/chain/epochs/epoch-ports.ts'
import { LocalChain } from '../../../node/mesh/chain/epochs/local-chain.ts'
import { syncClient } from '../../../node/mesh/chain/sync/sync.ts'
import { isBlock } from '../../../node/mesh/chain/validating.ts'
import { createServing } from '../../../node/mesh/chain/wire.ts'
import { meshIdOf, type Genesis } from '../../../protocols/admission/index.ts'
import { createBftTransport, type BftTransport } from '../../../protocols/bft/index.ts'
import { roundedOmega } from '../../../protocols/phase/constants.ts'
import { signReport } from '../../../protocols/phase/index.ts'
import { sign } from '../../../protocols/shared/signature.ts'
import { ACCEPT, ignore } from '../../../protocols/shared/verdict.ts'
import { summaryTopics } from '../../../protocols/summary/index.ts'
import { decodeMessage } from '../../../wasm/bft/messages.ts'
import { Pen } from '../../helpers/chain/mesh-pen.ts'
import { reportBy, withT } from '../../unit/protocols/phase/reports.ts'
import { fewAtOnce, LOG, type Host } from './scale-host.ts'

/** So many hosts join the validator's gossip mesh. Each of them sends it a copy of every summary. */
const GOSSIP_PEERS = 5
/** The crowd waits this long for the real cell's summary, and for each step of the real validator. */
const TIMEOUT_MS = 10_000

/** The crowd repeats nothing, so it claims a period that also lasts through a slow epoch. */
const REPEAT_MS = 20_000

/** The period of every signal in the mesh. */
export const PERIOD_S = 1
const OMEGA = roundedOmega((2 * Math.PI) / PERIOD_S)

export interface ForeignCell {
  readonly name: string
  readonly sites: number
  /** The keys of the cell's full nodes. Only the validator among them has a socket. */
  readonly members: readonly Ed25519PrivateKey[]
  readonly host: Host
}

interface Voter {
  readonly host: Host
  readonly pen: Pen
  readonly transport: BftTransport
}

/** Every site is locked, with a T that changes in each epoch. */
function measure(): ComplexQ30 {
  const angle = 0.2 * Math.random()
  return [Math.round(0.99 * Math.cos(angle) * 2 ** 30), Math.round(0.99 * Math.sin(angle) * 2 ** 30)]
}

/** Makes the host a light site, which follows the chain and reports to its two full nodes after each epoch. */
export function actAsSite(host: Host, peers: readonly [validator: PeerId, member: PeerId], followed: PeerId): void {
  const { meshId, self } = host.membership
  const [mesh, topic] = [CID.parse(meshId).bytes, summaryTopics(meshId, self.cell).reports]
  const client = syncClient(host.libp2p, true)
  async function report(epoch: number): Promise<void> {
    const says = { mesh, epoch, seq: epoch, time: Date.now(), omega: OMEGA }
    const values = { ...withT(measure()), master: null, alignment: null }
    const envelope = await signReport(
      host.privateKey,
      reportBy(host.privateKey, { ...says, ...values, periodMs: REPEAT_MS }),
    )
    const messages = [await host.signGossip(topic, envelope)]
    for (const peer of peers) host.gossip(peer, { messages })
  }
  host.askTime(peers[0], 3)
  host.repeat(1000, async (signal) => {
    const { height } = await client.head(followed, signal)
    for await (const news of client.follow(followed, height + 1, signal))
      if ('epoch' in news) await report(news.epoch.height + 1)
  })
}

/** All cells but the real one. Their validators share one copy of the chain, and vote for the first proposal of each height. */
export class Crowd {
  readonly localChain: LocalChain
  /** The heights at which the real validator has precommitted the block that became final. */
  readonly voted = new Set<number>()
  readonly #cells: readonly ForeignCell[]
  readonly #topic: string
  readonly #voters: Voter[] = []
  readonly #inMesh = new Set<Host>()
  readonly #rosters: ReturnType<typeof rosterOf>[]
  #real!: PeerId
  /** The latest of each kind that the real cell has sent. */
  readonly #heard: { summary: number; precommit: number; block?: ProposedBlock & { height: number } } = {
    summary: 0,
    precommit: 0,
  }

  private constructor(genesis: Genesis, cells: readonly ForeignCell[], localChain: LocalChain) {
    this.#cells = cells
    this.localChain = localChain
    this.#topic = summaryTopics(meshIdOf(genesis), '').summaries
    this.#rosters = cells.map(({ sites }) => rosterOf(Array.from({ length: sites }, () => randomBytes(32))))
  }

  static async open(genesis: Genesis, cells: readonly ForeignCell[], directory: string): Promise<Crowd> {
    const meshId = meshIdOf(genesis)
    const mesh = CID.parse(meshId).bytes
    const localChain = await LocalChain.open({
      directory,
      genesis,
      meshId,
      mesh,
      peerId: cells[0]!.host.libp2p.peerId.toString(),
      keep: 0,
      now: Date.now,
      isValidator: false,
      ports: createEpochPorts(mesh),
      fetchReports: async () => [],
      onFatal: (error) => void Promise.reject(error),
      log: LOG.forComponent('kairos:bench'),
    })
    return new Crowd(genesis, cells, localChain)
  }

  /** Connects every validator of the crowd to the real one. */
  async connect(address: string): Promise<void> {
    await fewAtOnce(this.#cells, async ({ host }, at) => {
      this.#voters.push(await this.#voterOf(host))
      this.#real = await host.dial(address)
      this.#subscribe(host, at < GOSSIP_PEERS)
    })
    for (const { host } of this.#voters) host.askTime(this.#real, 8)
  }

  async close(): Promise<void> {
    for (const { transport } of this.#voters) await transport.stop()
    await this.localChain.close()
  }

  /** Sends the summaries of the next epoch, and decides it once the policy's interval has passed. */
  async epoch(isRealCellAwaited: boolean): Promise<void> {
    const { application, state } = this.localChain
    const [height, due] = [state.height + 1, delay(state.policy.epochMs)]
    for (const at of this.#cells.keys()) await this.#summarise(at, height)
    await due
    if (isRealCellAwaited) await patiently(() => this.#heard.summary >= height)
    const block = await this.#proposal(height)
    const vote = { height, round: 0, value: block.value }
    for (const { pen, transport } of this.#voters) transport.publish(height, pen.vote({ ...vote, kind: 'prevote' }))
    const extension = application.extension()
    const precommits = this.#voters.map(({ pen }) => pen.vote({ ...vote, kind: 'precommit' }, extension))
    await patiently(() => this.#heard.precommit >= height)
    this.#voters.forEach(({ transport }, at) => transport.publish(height, precommits[at]!))
    const signatures = precommits
      .map(decodeMessage)
      .map(({ validator, signature, extension }: any) => ({ validator, signature, extension }))
    signatures.sort((a, b) => Buffer.compare(a.validator, b.validator))
    await application.commit(block, { ...vote, signatures })
  }

  async #proposal(height: number): Promise<ProposedBlock> {
    const proposer = proposerOf(this.localChain.state.validators, height, 0)
    const voter = this.#voters.find(({ host }) => equalBytes(host.key, proposer))
    if (voter === undefined) {
      if (await patiently(() => this.#heard.block?.height === height, 12 * TIMEOUT_MS)) return this.#heard.block!
      throw new Error(`the real validator has not proposed epoch ${height}`)
    }
    const block = await this.localChain.application.propose(0, new AbortController().signal)
    voter.transport.publish(height, voter.pen.proposal({ height, round: 0, value: block.value }))
    voter.transport.publishBlock(height, 0, block)
    return block
  }

  /** No report leaves its cell, so the reports behind these summaries are not signed. */
  async #summarise(at: number, epoch: number): Promise<void> {
    const { name, members, host: author } = this.#cells[at]!
    const { mesh } = this.localChain.state
    const fixed = {
      epoch,
      omega: OMEGA,
      nEffMilli: 20_000,
      periodMs: REPEAT_MS,
      isCollapsed: true,
      isLight: true,
    }
    const reports = [...this.#rosters[at]!.keys].map((name) => {
      const key = Buffer.from(name, 'hex')
      return { ...fixed, author: key, bytes: key, t: measure() }
    })
    const body = summaryCodec.encode(summarise({ mesh, cell: name, roster: this.#rosters[at]! }, reports))
    const signers = members.slice(0, (members.length >> 1) + 1)
    const shares = signers.map(async (key) => [key.publicKey.raw, await sign(key, DOMAIN.summary, body)] as const)
    const envelope = sealSummary(body, await Promise.all(shares))
    this.#take(envelope)
    const messages = [await author.signGossip(this.#topic, envelope)]
    for (const host of this.#inMesh) host.gossip(this.#real, { messages })
    // Summaries come from many cells, so they do not arrive in one burst.
    await delay(1)
  }

  #take(envelope: Uint8Array): number {
    const [summary] = summariesIn(this.localChain.state.mesh, [envelope])
    this.localChain.application.reports.put(envelope, asReport(summary!))
    return summary!.epoch
  }

  #subscribe(host: Host, isInMesh: boolean): void {
    const topicID = this.#topic
    const isCrowd = (from?: Uint8Array) => this.#cells.some((cell) => equalBytes(cell.host.key, from!.subarray(-32)))
    host.onGossip = (from, { messages, control }) => {
      if (!from.equals(this.#real)) return
      if (control?.graft.some((graft) => graft.topicID === topicID) === true) this.#inMesh.add(host)
      if (control?.prune.some((prune) => prune.topicID === topicID) === true) this.#inMesh.delete(host)
      for (const { data } of messages.filter((message) => message.topic === topicID && !isCrowd(message.from)))
        this.#heard.summary = Math.max(this.#heard.summary, this.#take(data!))
    }
    if (isInMesh) this.#inMesh.add(host)
    host.gossip(this.#real, {
      subscriptions: [{ subscribe: true, topic: topicID }],
      graft: isInMesh ? [{ topicID }] : [],
    })
  }

  async #voterOf(host: Host): Promise<Voter> {
    const { localChain } = this
    const { libp2p, membership } = host
    const unused = () => ignore('E_BFT_UNASKED')
    let peers: { peer: PeerId; isValidator: boolean }[] | undefined
    const transport = createBftTransport({
      libp2p,
      peers: () => (this.#real === undefined ? [] : (peers ??= [{ peer: this.#real, isValidator: true }])),
      isPeer: () => true,
      height: () => localChain.state.height,
      ports: {
        message: (_peer, height, bytes) => (this.#hear(height, bytes), ACCEPT),
        block: (_peer, block) => ((this.#heard.block = block), ACCEPT),
        attestation: (_peer, bytes) => (localChain.application.pending.putAttestation(bytes), unused()),
        matches: isBlock,
        readBlock: async () => undefined,
        readReports: (epoch, digests) => localChain.application.reports.read(epoch, digests),
        report: unused,
        unasked: unused,
        governance: unused,
        attestationShare: unused,
      },
      judge() {},
      refused() {},
      lost() {},
      log: LOG.forComponent('kairos:bench'),
    })
    await transport.start()
    const serving = { libp2p, membership, localChain, judge() {}, log: LOG, tally: new ChainCounters() }
    await createServing(serving as unknown as Parameters<typeof createServing>[0]).start()
    return { host, transport, pen: await Pen.of(host.privateKey, localChain.state.mesh) }
  }

  #hear(height: number, bytes: Uint8Array): void {
    if (height <= this.#heard.precommit) return
    const message = decodeMessage(bytes)
    if (message.type !== 'vote' || message.kind !== 'precommit') return
    this.#heard.precommit = height
    if (message.value !== undefined) this.voted.add(height)
  }
}

async function patiently(isDone: () => boolean, ms = TIMEOUT_MS): Promise<boolean> {
  for (const end = performance.now() + ms; !isDone() && performance.now() < end;) await delay(5)
  return isDone()
}

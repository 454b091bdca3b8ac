import type { ComplexQ30, MeshState } from '../../../../consensus/chain/index.ts'
import { cellMessageCodec } from '../../../../consensus/chain/summaries/summary-messages.ts'
import { CrowdChain, type Decision } from './chain.ts'
import { judge, type Truth, type Verdict } from './judge.ts'
import { lyingOperator, silentMember, Thief } from './liars.ts'
import { honestMember, type Member } from './member.ts'
import { CrowdWorld, PERIOD_MS, type Cell, type Counts, type CrowdOptions, type Peer } from './world.ts'

/** A light site sends to this many members, and they pass its report on to the others. */
const MEMBERS_OF_SITE = 3
/** The share of the weight that is in step, in turn far above two thirds and just below. */
const IN_STEP = [1, 0.66]
/** With faults, the validators vote at any time in this range. */
const FAULTY_EPOCH_MS = [300, 3000] as const

export type Role = 'site' | 'member' | 'validator'

export interface CrowdOutcome {
  /** One verdict for each epoch of reports. */
  readonly verdicts: readonly Verdict[]
  readonly violations: readonly string[]
  /** The highest count of any node of the role, for one epoch on average. */
  readonly counts: Readonly<Record<Role, Counts>>
  readonly validators: number
  /** The longest time from an epoch until a full node had a summary for the next one. */
  readonly summariesMs: number
}

/**
 * Runs a mesh with summaries on a virtual clock. The summariser, the roster, the pools, the codecs, the arithmetic and
 * the checks of blocks are the product's. Each message reaches each receiver once, so the counts leave out the copies
 * and the framing of gossip.
 */
export function simulateCrowd(options: CrowdOptions): Promise<CrowdOutcome> {
  return new Crowd(new CrowdWorld(options)).run()
}

class Crowd {
  readonly #world: CrowdWorld
  readonly #chain: CrowdChain
  readonly #members: Map<Cell, Member[]>
  readonly #everyMember: readonly Member[]
  /** The epoch for which each site has reported last. */
  readonly #reported = new Map<Peer, number>()
  #beganAt = 0
  #summariesMs = 0

  constructor(world: CrowdWorld) {
    this.#world = world
    this.#chain = new CrowdChain(world)
    this.#members = new Map(world.cells.map((cell) => [cell, cell.members.map((peer) => this.#memberOf(cell, peer))]))
    this.#everyMember = [...this.#members.values()].flat()
  }

  async run(): Promise<CrowdOutcome> {
    const world = this.#world
    const { epochs, loss = 0, late = 0, lostLeaders = 0, stolen = 0 } = world.options
    const verdicts: Verdict[] = []
    const isProven = (cell: Cell, root: Uint8Array) => this.#members.get(cell)!.some(({ proves }) => proves?.(root))
    let truth: Truth | undefined
    // The reports of an epoch are counted in the next block.
    for (let epoch = 1; epoch <= epochs + 1; epoch++) {
      const next = this.#measure(epoch)
      this.#beganAt = world.time.now
      for (const { members } of world.cells) members[0]!.isDown = world.dice.chance(lostLeaders)
      for (const cell of world.cells) this.#begin(cell, this.#chain.state, next.get(cell) ?? [])
      await world.run(loss + late + stolen > 0 ? world.dice.whole(...FAULTY_EPOCH_MS) : PERIOD_MS)
      const decision = await this.#chain.decide()
      this.#serve(decision)
      if (truth !== undefined) verdicts.push(judge(world, decision, truth, isProven))
      truth = next
    }
    const violations = verdicts.flatMap(({ violations }) => violations)
    const validators = this.#chain.applications.size
    return { verdicts, violations, counts: this.#counts(epochs + 1), validators, summariesMs: this.#summariesMs }
  }

  /** The sites that are not in step are either locked to the opposite phase, or not locked. */
  #measure(epoch: number): Truth {
    const { cells, dice } = this.#world
    const honest = cells.filter(({ isLying }) => !isLying)
    const share = (IN_STEP[(epoch - 1) % IN_STEP.length]! * cells.length - cells.length + honest.length) / honest.length
    const point = (length: number, angle: number): ComplexQ30 => [
      Math.round(length * Math.cos(angle) * 2 ** 30),
      Math.round(length * Math.sin(angle) * 2 ** 30),
    ]
    const valuesOf = ({ sites }: Cell): ComplexQ30[] => {
      const first = dice.whole(0, sites.length - 1)
      return sites.map((_, at) => {
        if ((first + at) % sites.length < Math.floor(share * sites.length)) return point(0.9, dice.between(-0.2, 0.2))
        return dice.chance(0.5) ? point(0.9, dice.between(2.9, 3.3)) : point(0.3, dice.between(0, 2 * Math.PI))
      })
    }
    return new Map(honest.map((cell) => [cell, valuesOf(cell)]))
  }

  /** Each node learns of the last final epoch at another time. */
  #begin(cell: Cell, state: MeshState, values: readonly ComplexQ30[]): void {
    const world = this.#world
    const epoch = state.height + 1
    for (const member of this.#members.get(cell)!) world.time.later(world.delay(), () => member.enter(state))
    values.forEach((t, at) => {
      const site = cell.sites[at]!
      world.time.later(world.delay(), () => {
        if ((this.#reported.get(site) ?? 0) > epoch) return
        this.#reported.set(site, epoch)
        this.#report(cell, at, epoch, world.report(site, epoch, t))
      })
    })
  }

  #report(cell: Cell, at: number, epoch: number, envelope: Uint8Array): void {
    const [world, site, members] = [this.#world, cell.sites[at]!, this.#members.get(cell)!]
    if (this.#reported.get(site) !== epoch) return
    const carrier = members[at % members.length]!.peer
    members.forEach((_, turn) => {
      const member = members[(at + turn) % members.length]!
      const from = turn < MEMBERS_OF_SITE ? site : carrier
      if (member.peer === site) member.report(envelope)
      else world.send(from, member.peer, envelope.length, () => member.report(envelope))
    })
    // The publisher skips its next tick after a report.
    world.time.later(1.5 * PERIOD_MS, () => this.#report(cell, at, epoch, envelope))
  }

  /** Full nodes that do not vote follow a validator, and each light site follows one member. */
  #serve({ whole, thin }: Decision): void {
    for (const { sites, members } of this.#world.cells) {
      const validator = members.find((peer) => this.#chain.applications.has(peer))!
      sites.forEach((peer, at) => {
        if (this.#chain.applications.has(peer)) return
        const [from, { bytes, checks }] =
          at < members.length ? [validator, whole] : [members[at % members.length]!, thin]
        this.#world.hand(from, peer, bytes)
        peer.counts.checks += checks
      })
    }
  }

  #memberOf(cell: Cell, peer: Peer): Member {
    const world = this.#world
    const tell = (bytes: Uint8Array): void => {
      const message = cellMessageCodec.decode(bytes)
      for (const to of this.#members.get(cell)!)
        if (to.peer !== peer) world.send(peer, to.peer, bytes.length, () => to.receive(peer, message))
    }
    const publish = (envelope: Uint8Array, filter = (): boolean => true): void => {
      for (const to of this.#everyMember) {
        if (to.peer === peer) this.#take(to, envelope)
        else if (filter()) world.send(peer, to.peer, envelope.length, () => this.#take(to, envelope))
      }
    }
    const [init, at] = [{ world, cell, peer, tell, publish }, cell.members.indexOf(peer)]
    if (cell.isLying) return at === 0 ? lyingOperator(init) : silentMember(init)
    if (at >= (world.options.stolen ?? 0)) return honestMember(init)
    return at === 0 ? new Thief(init) : silentMember(init)
  }

  /** A node's gossip would drop most forgeries. Here they all reach the validators' pools, which must refuse them. */
  #take(member: Member, envelope: Uint8Array): void {
    const opened = this.#world.openSummary(member.peer, envelope)
    if (opened === undefined) return
    this.#summariesMs = Math.max(this.#summariesMs, this.#world.time.now - this.#beganAt)
    this.#chain.applications.get(member.peer)?.reports.put(envelope, opened)
    member.summary(opened.summary!, envelope)
  }

  #counts(epochs: number): CrowdOutcome['counts'] {
    const { cells } = this.#world
    const highest = (peers: readonly Peer[]): Counts => {
      const of = (name: keyof Counts) => peers.reduce((most, { counts }) => Math.max(most, counts[name]), 0) / epochs
      return { messages: of('messages'), bytes: of('bytes'), checks: of('checks') }
    }
    return {
      site: highest(cells.flatMap(({ sites, members }) => sites.slice(members.length))),
      member: highest(cells.flatMap(({ members }) => members.filter((peer) => !this.#chain.applications.has(peer)))),
      validator: highest([...this.#chain.applications.keys()]),
    }
  }
}

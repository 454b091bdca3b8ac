import {
  certificateCodec,
  checkFinal,
  DOMAIN,
  EpochApplication,
  extensionBody,
  proposerOf,
  voteBody,
  type FinalEpoch,
  type MeshState,
} from '../../../../consensus/chain/index.ts'
import { isQuorum, totalPower } from '../../../../consensus/chain/validators.ts'
import { agree } from '../../../../node/mesh/chain/epochs/epoch-ports.ts'
import { thinEpoch } from '../../../../node/mesh/chain/epochs/thin-epochs.ts'
import { CREATED, noCounts, token, verifierOf, type CrowdWorld, type Peer } from './world.ts'

/** Checking a block gives the same result everywhere, so only this many validators do it. */
const CHECKERS = 3
/** A vote without its extension takes about this many bytes. */
const VOTE_BYTES = 160
const NO_STORE = { persist: async () => {}, proposal: async () => undefined, commit: async () => {} }

export interface Decision extends FinalEpoch {
  readonly state: MeshState
  /** The size of the epoch, and the signature checks that it takes, for a full node and for a light one. */
  readonly whole: { bytes: number; checks: number }
  readonly thin: { bytes: number; checks: number }
}

/**
 * The validators with the product's application and pools. They vote in one step, and their votes are only counted:
 * the schedules in the parent folder test the rounds.
 */
export class CrowdChain {
  readonly applications: Map<Peer, EpochApplication>
  readonly #world: CrowdWorld
  #final: FinalEpoch | undefined
  state: MeshState

  constructor(world: CrowdWorld) {
    this.#world = world
    this.state = world.genesis
    const validators = world.genesis.validators.map(({ key }) => world.member(key))
    this.applications = new Map(validators.map((peer) => [peer, this.#applicationOf(peer)]))
  }

  async decide(): Promise<Decision> {
    const [world, before] = [this.#world, this.state]
    const height = before.height + 1
    const proposer = world.member(proposerOf(before.validators, height, 0))
    const block = await this.applications.get(proposer)!.propose(0, new AbortController().signal)
    for (const application of [...this.applications.values()].slice(0, CHECKERS)) {
      const code = await application.check(block)
      if (code !== undefined) throw new Error(`a validator refuses the honest block ${height} with ${code}`)
    }
    const vote = { height, round: 0, value: block.value }
    const signatures = this.#signers().map((peer) => {
      const bytes = this.applications.get(peer)!.extension()
      const body = extensionBody(world.mesh, { ...vote, validator: peer.key, extension: bytes })
      this.#countVotes(peer, bytes.length)
      return {
        validator: peer.key,
        signature: token(peer.key, DOMAIN.vote, voteBody(world.mesh, { ...vote, kind: 'precommit' })),
        extension: { bytes, signature: token(peer.key, DOMAIN.extension, body) },
      }
    })
    for (const [peer, application] of this.applications) {
      if (peer !== proposer) world.hand(proposer, peer, block.bytes.length)
      await application.commit(block, { ...vote, signatures })
      this.state = application.state
    }
    const epoch = { height, block: block.bytes, certificate: certificateCodec.encode({ ...vote, signatures }) }
    return { ...this.#final!, state: this.state, whole: follow(before, epoch), thin: follow(before, thinEpoch(epoch)) }
  }

  /** A validator that is down signs only if the epoch has to wait for its return. */
  #signers(): Peer[] {
    const { validators } = this.state
    const total = totalPower(validators)
    let power = total
    return validators.flatMap((validator) => {
      const peer = this.#world.member(validator.key)
      if (!peer.isDown || !isQuorum(power - validator.power, total)) return peer
      power -= validator.power
      return []
    })
  }

  /** A prevote has one signature, and a precommit with its extension has two. */
  #countVotes(from: Peer, extensionBytes: number): void {
    for (const to of this.applications.keys()) {
      if (to === from) continue
      this.#world.hand(from, to, VOTE_BYTES)
      this.#world.hand(from, to, VOTE_BYTES + extensionBytes)
      to.counts.checks += 3
    }
  }

  #applicationOf(peer: Peer): EpochApplication {
    const world = this.#world
    return new EpochApplication({
      state: world.genesis,
      certificate: null,
      ports: { agree, isKey: () => true, verify: verifierOf(peer), openReport: (one) => world.openSummary(peer, one) },
      store: NO_STORE,
      fetchReports: async (epoch, missing) =>
        missing.flatMap(({ digest, holders }) => {
          const holder = world.member(holders[0]!)
          const found = this.applications.get(holder)!.reports.read(epoch, [digest])
          for (const { length } of found) world.hand(holder, peer, length)
          return found
        }),
      now: () => CREATED + 1 + world.time.now,
      onFinal: (final) => void (this.#final = final),
    })
  }
}

function follow(state: MeshState, { block, certificate }: ReturnType<typeof thinEpoch>): Decision['thin'] {
  const counts = noCounts()
  const followed = checkFinal(state, [block, certificate, true], verifierOf({ counts }))
  if (typeof followed === 'string') throw new Error(`a follower refuses the epoch ${state.height + 1} with ${followed}`)
  return { bytes: block.length + certificate.length, checks: counts.checks }
}

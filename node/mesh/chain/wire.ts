import type { PeerId } from '@libp2p/interface'
import { strictKeyOf } from '../../../protocols/admission/index.ts'
import { createBftTransport, type BftPorts, type BftTransport, type BftPeer } from '../../../protocols/bft/index.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { ACCEPT, ignore, reject, type Verdict } from '../../../protocols/shared/verdict.ts'
import type { MeshState } from '../../../consensus/chain/index.ts'
import { createSyncHandler } from '../../../protocols/sync/index.ts'
import type { Handler } from '../../../protocols/shared/serve.ts'
import type { Attester } from './attester.ts'
import type { DirectSummaries } from './reports/direct-summaries.ts'
import type { EpochReader } from './epochs/epoch-reader.ts'
import type { LocalChain } from './epochs/local-chain.ts'
import type { ChainServiceInit } from './types.ts'
import type { ReportFetch } from './reports/report-fetch.ts'
import type { ChainCounters } from './counters.ts'
import { thinEpoch } from './epochs/thin-epochs.ts'
import { isBlock, type Validating } from './validating.ts'
import { peerOf } from '../../../protocols/shared/peer-of-key.ts'

/** Codes that only a faulty or malicious peer can cause. */
const FAULTS = /_(MALFORMED|MESH|SIGNATURE)$/

interface MeshWireInit extends Pick<ChainServiceInit, 'libp2p' | 'membership' | 'judge' | 'log'> {
  localChain: LocalChain
  validating: () => Validating | undefined
  attester: () => Attester | undefined
  reports: ReportFetch
  summaries: DirectSummaries
  tally: ChainCounters
}

/** `/kairos/bft/1.0.0`: the messages between this node and the other full nodes of the chain. */
export function createMeshWire(init: MeshWireInit): BftTransport {
  const { libp2p, localChain, tally } = init
  const peers = new ChainPeers()
  return createBftTransport({
    libp2p,
    peers: () => peers.of(localChain.state),
    isPeer: (peer) => isFull(init, peer),
    height: () => localChain.state.height,
    ports: portsOf(init),
    judge: init.judge,
    refused: (_peer, code) => tally.refused(code),
    lost: () => undefined,
    log: init.log.forComponent('kairos:bft'),
  })
}

/** Accepts a certificate as well as the chain, because the chain lists a new member only an epoch or two later. */
function isFull({ membership, localChain }: MeshWireInit, peer: PeerId): boolean {
  if (membership.member(peer)?.role === 'full') return true
  const key = Buffer.from(strictKeyOf(peer))
  return localChain.state.operators.some(({ members }) => members.some((member) => key.equals(member)))
}

function portsOf({ localChain, validating, attester, reports, summaries }: MeshWireInit): BftPorts {
  const { application, chain } = localChain
  return {
    message(peer, height, bytes) {
      validating()?.receive(strictKeyOf(peer), height, bytes)
      return ACCEPT
    },
    block(_peer, { height, round, value, bytes }) {
      const isTaken = validating()?.receiveBlock(height, round, { value, bytes }) ?? true
      return isTaken ? ACCEPT : reject('E_BFT_BLOCK_WRONG')
    },
    matches: isBlock,
    async readBlock(height, value) {
      const proposed = await localChain.proposal(value)
      if (proposed !== undefined) return proposed
      const final = await chain.epoch(height)
      return final !== undefined && Buffer.from(final.value).equals(value) ? final.block : undefined
    },
    report(_peer, _epoch, envelope) {
      const verdict = verdictOf(application.reports.put(envelope))
      reports.arrived()
      validating()?.look()
      return verdict
    },
    unasked: (peer, envelope) => summaries.receive(peer, envelope),
    readReports: (epoch, digests) => application.reports.read(epoch, digests),
    attestation: (_peer, bytes) => verdictOf(application.pending.putAttestation(bytes)),
    governance: (_peer, bytes) => verdictOf(application.pending.putGovernance(bytes)),
    attestationShare: (peer, bytes) => attester()?.take(peer, bytes) ?? ignore('E_ATTESTATION_CELL'),
  }
}

function verdictOf(code: string | undefined): Verdict {
  if (code === undefined) return ACCEPT
  return FAULTS.test(code) ? reject(code) : ignore(code)
}

/** The members of all operators on the chain: those that validators talk to. */
class ChainPeers {
  #operators: MeshState['operators'] | undefined
  #validators: readonly MeshState['validators'][] = []
  #peers: readonly BftPeer[] = []

  /** @returns the same array as long as the operators and validators are unchanged */
  of({ operators, validators, nextValidators }: MeshState): readonly BftPeer[] {
    const isSame =
      this.#operators === operators && this.#validators[0] === validators && this.#validators[1] === nextValidators
    if (isSame) return this.#peers
    this.#operators = operators
    this.#validators = [validators, nextValidators]
    const voting = new Map([...validators, ...nextValidators].map(({ key }) => [peerOf(key).toString(), peerOf(key)]))
    const members = operators.flatMap((operator) => operator.members.map(peerOf))
    const others = members.filter((peer) => !voting.has(peer.toString()))
    const as = (isValidator: boolean) => (peer: PeerId) => ({ peer, isValidator })
    this.#peers = [...[...voting.values()].map(as(true)), ...others.map(as(false))]
    return this.#peers
  }
}

interface ServingInit extends Pick<ChainServiceInit, 'libp2p' | 'membership' | 'judge' | 'log'> {
  localChain: LocalChain
  reader: EpochReader
  tally: ChainCounters
}

/** `/kairos/sync`: serves final epochs to members of the mesh. */
export function createServing({ libp2p, membership, judge, log, localChain, reader, tally }: ServingInit): Handler {
  const { chain } = localChain
  return createSyncHandler({
    libp2p,
    chain: {
      head: () => ({ height: chain.head.height, value: localChain.state.head, lowest: chain.head.oldest }),
      epoch: async (height, mayBeThin) => {
        requireNoRecovery(localChain, height)
        const epoch = await chain.epoch(height)
        const whole = epoch && { height, block: epoch.block, certificate: epoch.certificate }
        return whole && mayBeThin ? thinEpoch(whole) : whole
      },
      state: (height) => chain.stateAt(height),
      proof: (from, isLoose) => (isLoose ? reader.path(from) : reader.proof(from)),
      onHead: (listener) => localChain.onFinal(() => listener()),
    },
    isMember: (peer) => membership.member(peer) !== undefined,
    refused: (_peer, code) => tally.refused(code),
    judge,
    log: log.forComponent('kairos:sync'),
  })
}

/** A recovery epoch travels by `/kairos/recovery`, because the requester must decide whether it follows. */
function requireNoRecovery({ chain, recoveries }: LocalChain, height: number): void {
  const next = chain.gaps.atOrAfter(height)
  const { record } = recoveries.find(({ certificate }) => certificate.height === next)?.statement ?? {}
  if (record === undefined || height <= record.after) return
  const message = `the chain was recovered after epoch ${record.after}, so that recovery must be followed first`
  throw new CodedError('E_SYNC_RECOVERED', message)
}

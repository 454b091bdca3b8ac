import type { Ed25519PrivateKey, PeerId } from '@libp2p/interface'
import { peerIdFromString } from '@libp2p/peer-id'
import type { MemberSignature } from '../../../consensus/chain/attestation-codec.ts'
import {
  attestationCodec,
  DOMAIN,
  openAttestation,
  signedAttestationCodec,
  hex,
  type Attestation,
  type Attested,
  type FinalEpoch,
  type MeshState,
  type OpenReport,
} from '../../../consensus/chain/index.ts'
import { asReport, summariesIn } from '../../../consensus/chain/summaries/summary.ts'
import { equalBytes, compareBytes } from '../../../consensus/light/bytes.ts'
import { attestedOf, type Mark, type Provable } from '../../../consensus/cell-state/index.ts'
import { strictKeyOf } from '../../../protocols/admission/index.ts'
import { messageOf } from '../../../protocols/shared/errors.ts'
import { sign, verify } from '../../../protocols/shared/signature.ts'
import { ACCEPT, ignore, reject, type Verdict } from '../../../protocols/shared/verdict.ts'
import type { BftTransport } from '../../../protocols/bft/index.ts'
import { reportIn } from '../../../protocols/phase/index.ts'
import { beginSalting, provableAt, type CellState } from '../cell/index.ts'
import type { Service } from '../../base/host/service.ts'
import type { Log } from '../../base/telemetry/log.ts'
import { AttestationProposer, attestationOf, operatorOf, cellMean } from './attestation-proposer.ts'
import { changesSites } from './commands.ts'
import { Newcomers } from './newcomers.ts'
import { syncClient } from './sync/sync.ts'
import { release } from './member-exit.ts'
import type { ChainService, ChainServiceInit } from './types.ts'
import type { Naming } from './documents.ts'
import { countedReport } from './epochs/epoch-ports.ts'
import type { LocalChain } from './epochs/local-chain.ts'
import { peerOf } from '../../../protocols/shared/peer-of-key.ts'

/** Recent states of the chain are kept, because an entry of the cell's log may name a slightly older epoch. */
const KEPT_STATES = 16
/** The limit on this node's attestations that are not on the chain yet. */
const KEPT_OWN = 4
/** The limit on signatures per member. A member may be an epoch or two ahead of the others. */
const KEPT_PER_MEMBER = 4
/** How long a new member has to tell its height. */
const ASK_MS = 2_000

export interface AttestInit {
  /** name of this node's cell */
  name: string
  key: Ed25519PrivateKey
  cell: Pick<CellState, 'tree' | 'isLeader' | 'submit' | 'subscribe'> & { readonly attested: Mark | undefined }
  chain: Pick<ChainService, 'state' | 'onFinal'>
  newcomers?: Newcomers
  prepare?: () => Promise<unknown>
  openReport: OpenReport
  /** Sends this node's signature to the other members of the cell. */
  share: (bytes: Uint8Array) => void
  /** Sends an attestation with a majority of signatures to this node's pool and to all validators. */
  submit: (bytes: Uint8Array) => void
  log: Pick<Log, 'debug' | 'warn'>
}

interface OwnAttestation {
  readonly attestation: Attestation
  readonly body: Uint8Array
  isSubmitted: boolean
}

/**
 * Attests the cell's state and members to the chain. The leader commits an entry when something has changed. From that
 * entry and the epoch that it names, each member builds the same bytes and signs them. Any member that has signatures
 * from a majority of the members on the chain submits the attestation.
 */
export class Attester implements Service {
  readonly name = 'attest'
  readonly #init: AttestInit
  readonly #proposer: AttestationProposer
  readonly #signatures = new SignaturePool()
  readonly #states = new Map<number, MeshState>()
  /** oldest first */
  #own: OwnAttestation[] = []
  #ends: (() => void)[] = []

  constructor(init: AttestInit) {
    this.#init = init
    this.#proposer = new AttestationProposer(init)
  }

  async start(): Promise<void> {
    const { chain, cell } = this.#init
    this.#remember(chain.state)
    this.#ends = [
      chain.onFinal((final, state) => this.#final(final, state)),
      cell.subscribe(
        (keys) => this.#changed(keys),
        // A snapshot carries no attested state, so the attester waits for the next `epoch-attest` entry.
        () => this.#init.newcomers?.watch(),
      ),
    ]
    this.#init.newcomers?.watch()
  }

  async stop(): Promise<void> {
    this.#proposer.stop()
    this.#init.newcomers?.stop()
    for (const end of this.#ends.splice(0)) end()
  }

  /** Whether the cell needs another epoch: signatures are resent, and attestations proposed again, only after one. */
  get isWaiting(): boolean {
    return this.#own.length > 0 || this.#proposer.isWaiting
  }

  /**
   * Called before a member leaves.
   *
   * @returns as {@link release}
   */
  release(peerId: string, signal: AbortSignal, isPatient: boolean): Promise<boolean> {
    return release(this.#init, peerId, signal, isPatient)
  }

  /** Handles an attestation that another member has signed. */
  take(peer: PeerId, bytes: Uint8Array): Verdict {
    const { chain, name } = this.#init
    const opened = openAttestation(chain.state.mesh, bytes)
    if (typeof opened === 'string') return reject(opened)
    const { attestation, body, signatures } = opened
    const [share] = signatures
    if (share === undefined || signatures.length > 1 || attestation.cell !== name)
      return reject('E_ATTESTATION_MALFORMED')
    const sender = strictKeyOf(peer)
    const isOfOther = chain.state.operators.some((one) => one.cell !== name && isAmong(one.members, sender))
    if (isOfOther) return reject('E_ATTESTATION_STRANGER')
    const operator = operatorOf(name, chain.state)
    // A new member may have seen the epoch that names it before this node has.
    if (operator === undefined || !isAmong(operator.members, share[0])) return ignore('E_ATTESTATION_STRANGER')
    if (!isNewer(attestation, operator.attested)) return ignore('E_ATTESTATION_STALE')
    return this.#takeSignature(attestation, body, share)
  }

  #takeSignature(attestation: Attestation, body: Uint8Array, [member, signature]: MemberSignature): Verdict {
    if (this.#signatures.has(member, body)) return ACCEPT
    if (!verify(member, DOMAIN.attestation, body, signature)) return reject('E_ATTESTATION_SIGNATURE')
    const own = this.#own.find(({ attestation: { epoch, index } }) => isSame(attestation, { epoch, index }))
    if (own !== undefined && !equalBytes(own.body, body)) {
      const { epoch, index } = attestation
      this.#init.log.warn('a member of the cell attests a different state than this node', { epoch, index })
      return ignore('E_ATTESTATION_DIFFERS')
    }
    this.#signatures.add(member, body, signature)
    this.#submit()
    return ACCEPT
  }

  #final({ block }: FinalEpoch, state: MeshState): void {
    const { name, cell, openReport } = this.#init
    const before = this.#states.get(state.height - 1)
    this.#remember(state)
    if (before !== undefined && cell.isLeader)
      this.#proposer.note(state.height, cellMean(name, block.reports, before, openReport))
    const { members, attested } = operatorOf(name, state) ?? { members: [], attested: undefined }
    this.#signatures.keepOnly(members)
    this.#own = this.#own.filter(({ attestation }) => isNewer(attestation, attested))
    this.#proposer.propose()
    // Messages can be lost, so the signature is resent until the attestation is on the chain.
    for (const own of this.#own) this.#share(own)
    this.#build()
  }

  #remember(state: MeshState): void {
    this.#states.set(state.height, state)
    for (const height of this.#states.keys()) if (height <= state.height - KEPT_STATES) this.#states.delete(height)
  }

  #changed(keys: readonly string[]): void {
    if (keys.includes('meta/attested')) this.#build()
    if (keys.some((key) => key.startsWith('member/'))) this.#init.newcomers?.watch()
    if (keys.some((key) => changesSites(key) || key === 'meta/shared')) this.#proposer.propose()
  }

  /** Builds the attestation once this node has both the log entry and the epoch that the entry names. */
  #build(): void {
    const { cell, log } = this.#init
    const mark = cell.attested
    const state = mark && this.#states.get(attestedOf(mark.tree)?.epoch ?? -1)
    if (mark === undefined || state === undefined) return
    provableAt(cell, mark).then(
      (provable) => this.#attest(mark, provable, state),
      (error: unknown) => log.debug('a state was not attested', { reason: messageOf(error) }),
    )
  }

  #attest(mark: Mark, provable: Provable, state: MeshState): void {
    const { name } = this.#init
    if (this.#ends.length === 0 || this.#own.some(isAt(mark))) return
    const attestation = attestationOf(name, mark.index, provable, state)
    const operator = operatorOf(name, this.#init.chain.state)
    if (attestation === undefined || !isNewer(attestation, operator?.attested)) return
    const own = { attestation, body: attestationCodec.encode(attestation), isSubmitted: false }
    this.#own = [...this.#own, own].slice(-KEPT_OWN)
    void this.#sign(own)
  }

  async #sign(own: OwnAttestation): Promise<void> {
    const { key, cell, newcomers } = this.#init
    // A member may have become a voter between the leader's look at the members and its entry in the log.
    if (cell.isLeader && newcomers !== undefined && !(await newcomers.areReady(own.attestation.members))) return
    const signature = await sign(key, DOMAIN.attestation, own.body)
    this.#signatures.add(key.publicKey.raw, own.body, signature)
    this.#share(own)
  }

  #share(own: OwnAttestation): void {
    const { key, share } = this.#init
    const [signature] = this.#signatures.of(own.body, [key.publicKey.raw])
    const isOnChain = isAmong(operatorOf(this.#init.name, this.#init.chain.state)?.members, key.publicKey.raw)
    if (signature !== undefined && isOnChain) share(signedAttestationCodec.encode({ a: own.body, s: [signature] }))
    own.isSubmitted = false
    this.#submit()
  }

  #submit(): void {
    const { members, attested } = operatorOf(this.#init.name, this.#init.chain.state) ?? { members: [] }
    for (const own of this.#own) {
      const signatures = this.#signatures.of(own.body, members)
      const isWhole = signatures.length * 2 > members.length
      if (own.isSubmitted || !isWhole || !isNewer(own.attestation, attested)) continue
      own.isSubmitted = true
      this.#init.submit(signedAttestationCodec.encode({ a: own.body, s: signatures }))
    }
  }
}

type Place = Pick<Attested, 'epoch' | 'index'>

function isNewer(one: Place, than: Place | undefined): boolean {
  return than === undefined || one.epoch > than.epoch || (one.epoch === than.epoch && one.index > than.index)
}

function isSame(one: Place, other: Place): boolean {
  return one.epoch === other.epoch && one.index === other.index
}

function isAt({ index }: Mark): (own: OwnAttestation) => boolean {
  return ({ attestation }) => attestation.index === index
}

function isAmong(keys: readonly Uint8Array[] = [], key: Uint8Array): boolean {
  return keys.some((one) => equalBytes(one, key))
}

interface AttestingInit extends Pick<ChainServiceInit, 'libp2p' | 'membership' | 'privateKey' | 'log'> {
  cell: NonNullable<ChainServiceInit['cell']>
  localChain: LocalChain
  transport: BftTransport
  isSelf: Naming['isSelf']
}

/** The attester of this node, connected to its chain and its peers. */
export function createAttester(init: AttestingInit): Attester {
  const { libp2p, membership, privateKey, log, cell, localChain, transport, isSelf } = init
  const name = membership.self.cell
  const heightOf = async (peerId: string): Promise<number | undefined> => {
    const peer = peerIdFromString(peerId)
    if (libp2p.getConnections(peer).length === 0) return undefined
    const asked = syncClient(libp2p).head(peer, AbortSignal.timeout(ASK_MS))
    return (await asked.catch(() => undefined))?.height
  }
  const oldest = (): number => localChain.chain.head.oldest
  return new Attester({
    newcomers: new Newcomers({ name, self: membership.self.peerId, cell, chain: localChain, oldest, heightOf }),
    prepare: () => beginSalting(cell),
    name,
    key: privateKey,
    cell,
    chain: localChain,
    // Signatures are not checked again: the reports are in a final epoch.
    openReport(envelope) {
      const [summary] = summariesIn(localChain.state.mesh, [envelope])
      return summary === undefined ? countedReport(reportIn(envelope)) : asReport(summary)
    },
    share: (bytes) => {
      const members = operatorOf(name, localChain.state)?.members ?? []
      transport.shareAttestation(bytes, members.filter((key) => !isSelf(key)).map(peerOf))
    },
    submit: (bytes) => {
      localChain.application.pending.putAttestation(bytes)
      transport.publishAttestation(bytes)
    },
    log: log.forComponent('kairos:attest'),
  })
}

interface Share {
  readonly body: Uint8Array
  readonly signature: Uint8Array
}

/** Records which members have signed which attestation. The caller must verify a signature before adding it. */
class SignaturePool {
  readonly #byMember = new Map<string, Share[]>()

  add(member: Uint8Array, body: Uint8Array, signature: Uint8Array): void {
    if (this.has(member, body)) return
    const id = hex(member)
    this.#byMember.set(id, [...(this.#byMember.get(id) ?? []), { body, signature }].slice(-KEPT_PER_MEMBER))
  }

  has(member: Uint8Array, body: Uint8Array): boolean {
    return this.#find(member, body) !== undefined
  }

  /** @returns the signatures of these members over exactly these bytes, sorted by key */
  of(body: Uint8Array, members: readonly Uint8Array[]): MemberSignature[] {
    return members
      .toSorted(compareBytes)
      .map((member) => [member, this.#find(member, body)] as const)
      .flatMap(([member, share]) => (share === undefined ? [] : [[member, share.signature] as const]))
  }

  /** Drops the signatures of everyone except these members. */
  keepOnly(members: readonly Uint8Array[]): void {
    const kept = new Set(members.map(hex))
    for (const id of this.#byMember.keys()) if (!kept.has(id)) this.#byMember.delete(id)
  }

  #find(member: Uint8Array, body: Uint8Array): Share | undefined {
    return this.#byMember.get(hex(member))?.find((share) => equalBytes(share.body, body))
  }
}

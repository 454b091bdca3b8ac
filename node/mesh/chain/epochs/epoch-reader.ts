import {
  genesisState,
  applyBlock,
  blockCodec,
  certificateCodec,
  openBlock,
  stateCodec,
  type FinalEpoch,
  type MeshState,
} from '../../../../consensus/chain/index.ts'
import { buildExport, type ExportChain } from '../../../../consensus/light/build-export.ts'
import { genesisCodec } from '../../../../protocols/admission/codec.ts'
import type { Genesis } from '../../../../protocols/admission/index.ts'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError, codeOf } from '../../../../protocols/shared/errors.ts'
import { MAX_PROOF_BYTES } from '../../../../protocols/sync/index.ts'
import { machineTime } from '../../../base/host/wall-clock.ts'
import type { EpochDocument, EpochRow, ValidatorsDocument } from '../schemas.ts'
import { epochDocument, epochRow, validatorsDocument, type Naming } from '../documents.ts'
import type { LocalChain } from './local-chain.ts'
import { archivedEpoch, type EpochArchive } from '../proofs/archive.ts'
import { withPeriod } from '../proofs/period.ts'
import type { WholeEpochs } from './thin-epochs.ts'
import { STATE_EVERY, type ChainStore, type StoredEpoch } from '../chain.ts'

export interface EpochReaderInit {
  localChain: LocalChain
  genesis: Genesis
  naming: Naming
  whole: Pick<WholeEpochs, 'of'>
}

/** Answers questions about epochs: rows, documents, exports. */
export class EpochReader {
  archive: EpochArchive | undefined
  readonly #init: EpochReaderInit
  /** The two newest states that this process has seen. */
  #states: [MeshState | undefined, MeshState]

  constructor(init: EpochReaderInit) {
    this.#init = init
    this.#states = [undefined, init.localChain.state]
    init.localChain.onFinal((_final, state) => (this.#states = [this.#states[1], state]))
  }

  /** Lists epochs newest first, or in ascending order starting at `from`. */
  async *rows({ from, limit }: { from?: number; limit: number }): AsyncGenerator<EpochRow> {
    const { localChain, naming } = this.#init
    const { height: last, oldest } = localChain.chain.head
    const { gaps } = localChain.chain
    const next = async (at: number) =>
      from === undefined ? gaps.atOrBefore(at - 1) : localChain.chain.firstFrom(at + 1)
    let height = from === undefined ? last : await localChain.chain.firstFrom(from)
    for (
      let left = limit;
      left > 0 && height >= (from ?? oldest) && height <= localChain.state.height;
      left--, height = await next(height)
    ) {
      const final = await localChain.final(height)
      // The epoch may have been pruned since the loop began.
      if (final === undefined) continue
      // Only the number of reports is missing from the row of a thin epoch.
      yield epochRow(await this.#completed(final).catch(() => final), naming)
    }
  }

  /** @throws {CodedError} E_EPOCH_UNKNOWN */
  async document(height: number | 'latest'): Promise<EpochDocument> {
    const final = await this.whole(height)
    const { localChain, naming } = this.#init
    const { header, reports } = final.block
    const isWeighed = header.clocks !== undefined || reports.length > 0
    const before = isWeighed ? await this.#before(header.height) : undefined
    return epochDocument(final, await localChain.set(header.validators), naming, before)
  }

  /** @throws {CodedError} E_EPOCH_UNKNOWN, E_EPOCH_THIN */
  async whole(height: number | 'latest'): Promise<FinalEpoch> {
    return this.#completed(await this.#final(height))
  }

  async #completed(final: FinalEpoch): Promise<FinalEpoch> {
    const { localChain, whole } = this.#init
    const { header, reports } = final.block
    const stored = reports.length === 0 ? await localChain.chain.epoch(header.height) : undefined
    if (stored === undefined) return final
    return { ...final, block: blockCodec.decode((await whole.of(header.height, stored)).block) }
  }

  async #before(height: number): Promise<MeshState | undefined> {
    const known = this.#states.find((state) => state?.height === height - 1)
    if (known !== undefined) return known
    const bytes = await this.#exportChain().stateBefore(height)
    return bytes && stateCodec.decode(bytes)
  }

  /** @throws {CodedError} E_EPOCH_UNKNOWN, E_INVALID_INPUT, E_LIGHT_NOT_KEPT, E_LIGHT_EXPORT_TOO_LARGE */
  async export(height: number | 'latest', from?: number, now = machineTime()): Promise<Uint8Array> {
    // The store drops the state before the newest epoch as soon as the next one is final.
    const states = this.#states
    const final = await this.#final(height)
    const target = final.block.header.height
    if (from !== undefined && from > target) throw backwards(from, target)
    const kept = this.#exportChain(target)
    const { oldest } = this.#init.localChain.chain.head
    const epoch: ExportChain['epoch'] = async (at) => {
      const stored = await kept.epoch(at)
      if (stored === undefined && at === target)
        return { block: blockCodec.encode(final.block), certificate: certificateCodec.encode(final.certificate) }
      return stored ?? (at === from ? this.#archived(at).catch(() => undefined) : undefined)
    }
    const stateBefore: ExportChain['stateBefore'] = async (at) => {
      const known = states.find((state) => state?.height === at - 1)
      return known === undefined ? kept.stateBefore(at) : stateCodec.encode(known)
    }
    const chain = { ...kept, epoch, stateBefore }
    if (from !== undefined) return withPeriod(await buildExport(chain, target, from), chain, now)
    // Without a path from the genesis, the verifier needs the oldest stored epoch or this one as a checkpoint.
    for (const start of [0, Math.min(oldest, target)]) {
      try {
        return await buildExport(chain, target, start)
      } catch (error) {
        if (!['E_LIGHT_NOT_KEPT', 'E_LIGHT_EXPORT_TOO_LARGE'].includes(codeOf(error))) throw error
      }
    }
    return buildExport(chain, target, target)
  }

  async #archived(height: number): Promise<StoredEpoch | undefined> {
    const { chain, state } = this.#init.localChain
    if (this.archive === undefined || height < 1 || height >= chain.head.oldest) return undefined
    return archivedEpoch(this.archive, chain, state.mesh, height)
  }

  /**
   * Proves the newest epoch from one that the client trusts. The previous state is included if it fits.
   *
   * @throws {CodedError} E_LIGHT_NOT_KEPT, E_LIGHT_EXPORT_TOO_LARGE
   */
  async proof(from: number): Promise<Uint8Array> {
    const [before] = this.#states
    const { height } = this.#init.localChain.state
    const stateBefore = async () =>
      before?.height === height - 1 ? stateCodec.encode(before) : this.#init.localChain.chain.stateAt(height - 1)
    const whole = await buildExport({ ...this.#exportChain(), stateBefore }, height, from)
    if (whole.byteLength <= MAX_PROOF_BYTES) return whole
    const small = await buildExport({ ...this.#exportChain(), stateBefore: async () => undefined }, height, from)
    if (small.byteLength <= MAX_PROOF_BYTES) return small
    throw new CodedError('E_LIGHT_EXPORT_TOO_LARGE', `the path to epoch ${height} is too long for one answer`)
  }

  /** As `proof`, but from the nearest epoch that is kept. If no path is kept, the file has the newest epoch alone. */
  async path(from: number): Promise<Uint8Array> {
    const { localChain } = this.#init
    const start =
      (await localChain.chain.valueAt(from)) === undefined ? localChain.chain.landmarks.atOrBefore(from) : from
    try {
      return await this.proof(start)
    } catch (error) {
      if (!codeOf(error).startsWith('E_LIGHT_')) throw error
      return this.proof(localChain.state.height)
    }
  }

  validators(): ValidatorsDocument {
    return validatorsDocument(this.#init.localChain.state, this.#init.naming)
  }

  async #final(height: number | 'latest'): Promise<FinalEpoch> {
    const { localChain } = this.#init
    const wanted = height === 'latest' ? localChain.state.height : height
    const final = await localChain.final(wanted)
    if (final !== undefined) return final
    const pinned = await this.#archived(wanted)
    if (pinned !== undefined)
      return { block: blockCodec.decode(pinned.block), certificate: certificateCodec.decode(pinned.certificate) }
    const { oldest, height: last } = localChain.chain.head
    const recovered = localChain.chain.gaps.atOrAfter(wanted)
    if (
      recovered !== wanted &&
      localChain.recoveries.some(({ statement }) => statement.record.after < wanted && wanted < statement.record.height)
    )
      throw new CodedError(
        'E_EPOCH_UNKNOWN',
        `there is no epoch ${wanted}: the recovery at epoch ${recovered} skipped it`,
        {
          hint: `${kairos('chain status')} lists the recoveries`,
        },
      )
    const what = last === 0 ? 'no epoch is final yet' : `epochs ${oldest} to ${last} are kept here`
    throw new CodedError('E_EPOCH_UNKNOWN', `epoch ${wanted} is not here: ${what}`, {
      hint: wanted > last ? 'wait until it is final' : 'ask a witness, which keeps more epochs',
    })
  }

  /** @param target - the height of the epoch that is needed whole; the others are needed only for their headers */
  #exportChain(target?: number): ExportChain {
    const { localChain, genesis, whole } = this.#init
    const { chain, recoveries } = localChain
    return {
      genesis: genesisCodec.encode(genesis),
      recoveries: recoveries.map(({ statement }) => statement.record),
      async epoch(height) {
        const recovery = recoveries.find(({ certificate }) => certificate.height === height)
        if (recovery !== undefined)
          return { block: recovery.statement.blockBytes, certificate: certificateCodec.encode(recovery.certificate) }
        const stored = await chain.epoch(height)
        return stored && height === target ? whole.of(height, stored) : stored
      },
      landmarks: chain.landmarks,
      set: (cid) => chain.set(cid),
      stateBefore(height) {
        const recovered = recoveries.findLast(({ certificate }) => certificate.height <= height)?.statement.state
        return stateBefore(chain, recovered ?? genesisState(genesis, localChain.state.mesh), height, chain.head.oldest)
      },
    }
  }
}

function backwards(from: number, height: number): CodedError {
  return new CodedError('E_INVALID_INPUT', `the path to epoch ${height} cannot begin at the later epoch ${from}`, {
    hint: 'give the verifier’s checkpoint, which must be at or before that epoch',
  })
}

/**
 * Computes the state before an epoch from the nearest stored state, so that a third party can recompute the epoch.
 *
 * @param first - the genesis state, or the state of the last recovery up to this epoch
 * @param oldest - the height of the oldest epoch, whose state is stored if the node has skipped to it
 * @returns the encoded state; undefined if the data that it needs has been pruned
 */
export async function stateBefore(
  chain: Pick<ChainStore, 'stateAt' | 'epoch'>,
  first: MeshState,
  height: number,
  oldest = 0,
): Promise<Uint8Array | undefined> {
  const kept = height - 1 === first.height ? stateCodec.encode(first) : await chain.stateAt(height - 1)
  if (kept !== undefined) return kept
  const base = Math.floor((height - 1) / STATE_EVERY) * STATE_EVERY
  const skipped = Math.max(base, first.height) < oldest && oldest < height ? await chain.stateAt(oldest) : undefined
  const bytes = skipped ?? (base <= first.height ? stateCodec.encode(first) : await chain.stateAt(base))
  if (bytes === undefined) return undefined
  let state = stateCodec.decode(bytes)
  while (state.height < height - 1) {
    const epoch = await chain.epoch(state.height + 1)
    const block = epoch && openBlock(epoch.block, true)
    if (block === undefined || typeof block === 'string') return undefined
    state = applyBlock(state, block)
  }
  return stateCodec.encode(state)
}

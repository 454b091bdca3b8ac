import { CodedError, codeOf } from '../../protocols/shared/errors.ts'
import type { CommitCertificate } from '../../wasm/bft/types.ts'
import { certificateCodec } from '../chain/certificate-codec.ts'
import { cidOf } from '../chain/cid.ts'
import { partsCodec } from '../chain/block-codec.ts'
import type { Break } from '../chain/types.ts'
import { equalBytes } from './bytes.ts'
import { powerAmong, sum } from './certificate.ts'
import { encodeExport, readHop, type HopBytes } from './file.ts'
import { readGenesis } from './genesis.ts'
import { foundingSet } from './powers.ts'
import type { ValidatorSet } from './skip.ts'
import { encodeCertificate, encodeSet, readHeader, readSet } from './wire.ts'

/** Where epochs are kept. */
export interface ExportChain {
  /** canonical bytes */
  readonly genesis: Uint8Array
  /** The recoveries that are known here, oldest first. Their epochs are kept for ever. */
  readonly recoveries?: readonly Break[]
  /** encoded block and certificate of a final epoch; undefined when it is not kept */
  epoch(height: number): Promise<{ readonly block: Uint8Array; readonly certificate: Uint8Array } | undefined>
  /** The encoded headers and certificates that are left of pruned epochs. */
  readonly landmarks?: {
    /** The heights of those that change the validators, in ascending order. */
    readonly changes: readonly number[]
    get(height: number): Promise<{ readonly header: Uint8Array; readonly certificate: Uint8Array } | undefined>
  }
  /** encoded validator set with this CID; undefined when it is not kept */
  set(cid: Uint8Array): Promise<Uint8Array | undefined>
  /** encoded state before the epoch of this height; undefined when it is not kept */
  stateBefore(height: number): Promise<Uint8Array | undefined>
}

/** A trusted epoch from which the path continues. */
interface TrustedEpoch {
  readonly height: number
  readonly next: ValidatorSet
  /** The height of the last recovery up to it. */
  readonly recovered?: number | undefined
}

interface Hop extends TrustedEpoch {
  readonly bytes: HopBytes
  readonly certificate: CommitCertificate
  /** CID of the state before it */
  readonly state: Uint8Array
}

/**
 * Exports an epoch with the shortest path to it. Each hop goes to the farthest epoch that more than a third of the
 * currently trusted power has signed.
 *
 * @param from - height of a kept epoch that the reader has a checkpoint of; the genesis unless told
 * @returns the file (spec.md)
 * @throws {CodedError} E_LIGHT_NOT_KEPT, E_LIGHT_EXPORT_TOO_LARGE
 */
export async function buildExport(chain: ExportChain, height: number, from = 0): Promise<Uint8Array> {
  const epoch = await chain.epoch(height)
  const target = await hopAt(chain, height)
  if (epoch === undefined || target === undefined) throw notKept(`this node does not store epoch ${height}`)
  const path = from === height ? [] : await pathTo(chain, target, from)
  const state = await chain.stateBefore(height)
  const isBefore = state !== undefined && equalBytes(cidOf(state), target.state)
  const { reference, event, split, clocks } = readHeader(target.bytes.header)
  return encodeExport({
    genesis: chain.genesis,
    path: path.map(({ bytes }) => bytes),
    epoch: epoch.block,
    validators: target.bytes.validators,
    certificate: target.bytes.certificate,
    state: isBefore ? state : null,
    ...(reference && { hasReference: true }),
    ...((event ?? split) && { hasEvent: true }),
    ...(clocks && { hasClocks: true }),
  })
}

async function pathTo(chain: ExportChain, target: Hop, from: number): Promise<Hop[]> {
  const path: Hop[] = []
  let stand: TrustedEpoch = { height: 0, next: readSet(encodeSet(foundingSet(readGenesis(chain.genesis).operators))) }
  const ahead = (chain.recoveries ?? []).filter(({ height }) => from < height && height <= target.height)
  if (from > 0) {
    // The reader may have an epoch that a recovery has skipped, or one that is no longer kept before a recovery.
    const checkpoint = (await hopAt(chain, from)) ?? (ahead[0] && (await hopAt(chain, ahead[0].height)))
    if (checkpoint?.height === target.height) return []
    if (checkpoint === undefined || from > target.height)
      throw notKept(`this node does not store the earlier epoch ${from}`)
    path.push(checkpoint)
    stand = checkpoint
  }
  for (const { height, after } of ahead) {
    if (height <= stand.height) continue
    path.push(...(await approach(chain, stand, after)))
    if (height === target.height) return path
    const recovery = await hopAt(chain, height)
    if (recovery === undefined) throw notKept(`this node does not store the recovery epoch ${height}`)
    path.push(recovery)
    stand = recovery
  }
  return [...path, ...(await between(chain, stand, target))]
}

/** The path to the last final epoch before a recovery, whose validators the recovery is compared with; empty if it is not kept. */
async function approach(chain: ExportChain, stand: TrustedEpoch, height: number): Promise<Hop[]> {
  const last = height > stand.height ? await hopAt(chain, height) : undefined
  if (last === undefined) return []
  try {
    return [...(await between(chain, stand, last)), last]
  } catch (error) {
    if (codeOf(error) === 'E_LIGHT_NOT_KEPT') return []
    throw error
  }
}

async function between(chain: ExportChain, start: TrustedEpoch, target: Hop): Promise<Hop[]> {
  const path: Hop[] = []
  for (let stand = start; !reaches(stand, target);) {
    const farthest =
      (await farthestFrom(chain, stand, target.height)) ?? (await nextChange(chain, stand, target.height))
    if (farthest === undefined)
      throw notKept(`this node does not store the epochs that lead from ${stand.height} to ${target.height}`)
    path.push(farthest)
    stand = farthest
  }
  return path
}

/**
 * Validator sets change gradually, so reachable epochs come before unreachable ones. Pruned epochs come before both.
 */
async function farthestFrom(chain: ExportChain, stand: TrustedEpoch, target: number): Promise<Hop | undefined> {
  let farthest: Hop | undefined
  let [near, far] = [stand.height, target]
  while (far - near > 1) {
    const middle = Math.floor((near + far) / 2)
    const hop = await hopAt(chain, middle)
    if (hop !== undefined && !reaches(stand, hop)) {
      far = middle
      continue
    }
    near = middle
    farthest = hop ?? farthest
  }
  return farthest
}

/** The validators of an epoch decide all epochs up to the next change, so that one is always within reach. */
async function nextChange(chain: ExportChain, stand: TrustedEpoch, target: number): Promise<Hop | undefined> {
  const height = chain.landmarks?.changes.find((change) => stand.height < change && change < target)
  const hop = height === undefined ? undefined : await hopAt(chain, height)
  return hop !== undefined && reaches(stand, hop) ? hop : undefined
}

function reaches({ height, next, recovered }: TrustedEpoch, hop: Hop): boolean {
  // A node that began at a checkpoint does not have the recoveries before it.
  if (hop.recovered !== recovered) return false
  if (hop.height === height + 1) return true
  const signers = hop.certificate.signatures.map(({ validator }) => ({ key: validator }))
  return powerAmong(next.validators, signers) * 3 > sum(next.validators)
}

async function hopAt(chain: ExportChain, height: number): Promise<Hop | undefined> {
  const epoch = (await chain.epoch(height)) ?? (await chain.landmarks?.get(height))
  if (epoch === undefined) return undefined
  const { header } = 'block' in epoch ? partsCodec.decode(epoch.block) : epoch
  const { validators, nextValidators } = readHeader(header)
  const set = await chain.set(validators)
  const next = equalBytes(validators, nextValidators) ? set : await chain.set(nextValidators)
  if (set === undefined || next === undefined) return undefined
  const certificate = encodeCertificate(certificateCodec.decode(epoch.certificate))
  const bytes = { header, validators: set, next, certificate }
  const hop = readHop(bytes)
  const recovered = hop.header.recovery?.height
  return { height, recovered, next: hop.next, certificate: hop.certificate, state: hop.header.state, bytes }
}

function notKept(what: string): CodedError {
  return new CodedError('E_LIGHT_NOT_KEPT', what, {
    hint: 'ask a witness, which keeps more epochs, or export from a later one: --from HEIGHT',
  })
}

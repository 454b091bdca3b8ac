// Chooses the root of trust for every command that verifies a proof (docs/internals/chain.md, "What proof rests on").
import { equalBytes } from '../../../../consensus/light/bytes.ts'
import { decodeExport, readEpoch } from '../../../../consensus/light/file.ts'
import { cidText, parseCheckpoint, parseCid, type ExportTrust, type Target } from '../../../../consensus/light/index.ts'
import { DEFAULT_TRUSTING_MS, foreign } from '../../../../consensus/light/skip.ts'
import { vouchFrom } from '../../../../consensus/light/vouch.ts'
import { readSet } from '../../../../consensus/light/wire.ts'
import { meshIdOf, parseGenesis } from '../../../../protocols/admission/index.ts'
import { anySignal } from '../../../../protocols/shared/any-signal.ts'
import { usualCid } from '../../../../protocols/shared/content-path.ts'
import { CodedError, codeOf } from '../../../../protocols/shared/errors.ts'
import { verifyBytes } from '../../../../protocols/shared/signature.ts'
import { createClient } from '../../../base/cli/client.ts'
import type { Io } from '../../../base/cli/io.ts'
import { resolvePaths } from '../../../base/config/paths.ts'
import { textOf } from '../../../base/text/decode.ts'
import { readMembership } from '../../membership/index.ts'
import { acceptedRecoveries, chainDirectoryOf } from '../recovery/accepted.ts'
import { nodeWordText, readBounded, type NodeWord, type TrustFlags } from './flags.ts'
import { isRemembered } from './made-here.ts'
import { base64Of, readTrust } from './node-trust.ts'
import { showTrust, type NodeTrust } from './routes.ts'

const ANSWER_MS = 10_000
/** These say that the file's path does not lead to the epoch, which may still be genuine. */
const NO_PATH = /^E_LIGHT_(TRUST_EXPIRED|OVERLAP|RECOVERY|CHAIN)$/

export interface Proof {
  file: Uint8Array
  /** Returns the exported epoch in the file, unless the file is one. */
  epochIn?: (file: Uint8Array) => Uint8Array
  /** The mesh that the proof must belong to, if the caller knows it. */
  mesh?: Uint8Array | undefined
}

export interface ProofTrust extends ExportTrust {
  /** Tells whether a key's signatures outside the epoch are no longer trusted. The verifier must heed it. */
  readonly isFormer?: (key: Uint8Array) => boolean
}

interface LocalTrust {
  name: string
  trust: ExportTrust
  /** Undefined if the node does not answer and has left no file. */
  known: NodeTrust | undefined
  isMadeHere: boolean
}

type Check<T> = (trust: ProofTrust) => T
type WithWord<T> = T & { trustedNode: NodeWord | null }

/** Verifies a proof by the flags, or else by what the local node trusts. @throws {CodedError} what `check` throws */
export async function verifyTrusting<T extends object>(
  io: Io,
  flags: TrustFlags,
  proof: Proof,
  check: Check<T>,
): Promise<WithWord<T>> {
  const given = await trustOfFlags(io, flags, proof.mesh)
  if (flags.genesis !== undefined || flags.checkpoint !== undefined) return { ...check(given), trustedNode: null }
  const epoch = proof.epochIn?.(proof.file) ?? proof.file
  const target = readEpoch(decodeExport(epoch))
  const local = await localTrust(io, proof.file, target.header.height, given)
  if (local === undefined) return { ...check(given), trustedNode: null }
  const verified = verifyBeside(local, { epoch, target }, check)
  const { trustedNode } = verified
  if (trustedNode.basis === 'genesis' && !io.flags.json) io.note(`The trust comes from ${nodeWordText(trustedNode)}.`)
  return verified
}

function verifyBeside<T>(
  { name, trust, known, isMadeHere }: LocalTrust,
  { epoch, target }: { epoch: Uint8Array; target: Target },
  check: Check<T>,
): T & { trustedNode: NodeWord } {
  const by = (basis: NodeWord['basis'], used: ProofTrust) => ({ ...check(used), trustedNode: { name, basis } })
  const { height, time } = target.header
  const { now, trustingMs = DEFAULT_TRUSTING_MS } = trust
  if (known?.cid != null && known.cid !== cidText(target.cid) && known.mesh === cidText(target.header.mesh))
    throw otherEpoch(target, known)
  try {
    return by(trustingMs === DEFAULT_TRUSTING_MS ? 'genesis' : 'period', trust)
  } catch (error) {
    if (!NO_PATH.test(codeOf(error))) throw error
    const atEpoch = { ...trust, checkpoint: { height, cid: target.cid } }
    if (isMadeHere) return by('made', atEpoch)
    if (known === undefined || (known.cid === null && !isSignedByKnown(epoch, known, trust)))
      throw unvouched(error as CodedError, name, height)
    const isOld = Math.max(now, known.head.timeMs) - time > trustingMs
    const isFormer = (key: Uint8Array): boolean => isOld && !known.members.includes(base64Of(key))
    return by(known.cid === null ? 'validators' : 'epoch', { ...atEpoch, isFormer })
  }
}

async function trustOfFlags(io: Io, flags: TrustFlags, named: Uint8Array | undefined): Promise<ExportTrust> {
  const { genesis, checkpoint, trustingPeriod } = flags
  const mesh = genesis === undefined ? named : await meshOf(io, genesis)
  if (named !== undefined && !equalBytes(named, mesh!)) throw foreign(named, mesh!)
  return {
    mesh,
    checkpoint:
      checkpoint === undefined ? undefined : parseCheckpoint(checkpoint.replace(/(?<=:).*/, (cid) => usualCid(cid))),
    trustingMs: trustingPeriod === undefined ? undefined : trustingPeriod * 1000,
    now: Date.now(),
  }
}

async function meshOf(io: Io, genesis: string): Promise<Uint8Array> {
  const read = () => readBounded(genesis, 'name the genesis of the mesh, or give its id', io.signal)
  return parseCid(usualCid(genesis)) ?? parseCid(meshIdOf(parseGenesis(textOf(await read(), genesis))))!
}

/** @returns undefined if there is no node here, or if the caller asks about another mesh */
async function localTrust(
  io: Io,
  file: Uint8Array,
  height: number,
  given: ExportTrust,
): Promise<LocalTrust | undefined> {
  const own = await readMembership(resolvePaths({ path: io.flags.path, env: io.env })).catch((error: unknown) => {
    if (given.mesh === undefined) throw error
  })
  const signal = anySignal([io.signal, AbortSignal.timeout(ANSWER_MS)])
  const asked = await createClient(Object.create(io, { signal: { value: signal } }) as Io)
    .ask(showTrust, { height })
    .catch(() => void io.signal.throwIfAborted())
  const meshId = own ? meshIdOf(own.genesis) : asked?.mesh
  if (meshId === undefined || (given.mesh !== undefined && cidText(given.mesh) !== meshId)) return undefined
  const directory = own ? await chainDirectoryOf(io) : undefined
  const stored = directory === undefined ? undefined : await readTrust(directory)
  const known = [asked, stored].find((one) => one?.mesh === meshId)
  const trust: ExportTrust = {
    mesh: parseCid(meshId),
    recoveries: await acceptedRecoveries(directory),
    trustingMs: given.trustingMs ?? known?.trustingMs,
    now: Date.now(),
  }
  const isMadeHere = directory !== undefined && (await isRemembered(directory, file))
  return { name: known?.node ?? 'in this directory', trust, known, isMadeHere }
}

function isSignedByKnown(epoch: Uint8Array, { head }: NodeTrust, { mesh, trustingMs, now }: ExportTrust): boolean {
  const { height, timeMs: time, recovered } = head
  const next = readSet(new Uint8Array(Buffer.from(head.validators, 'base64')))
  const trusted = { mesh: mesh!, height, time, cid: parseCid(head.cid)!, next, recovered: recovered ?? undefined }
  try {
    vouchFrom(trusted, epoch, { now, trustingMs: trustingMs!, verify: verifyBytes })
    return true
  } catch (error) {
    if (NO_PATH.test(codeOf(error))) return false
    throw error
  }
}

function unvouched(cause: CodedError, name: string, height: number): CodedError {
  if (cause.code === 'E_LIGHT_RECOVERY' || cause.code === 'E_LIGHT_CHAIN') return cause
  return new CodedError(cause.code, `the node ${name} cannot vouch for epoch ${height}, and ${cause.message}`, {
    hint: 'give the --checkpoint that was printed when the proof was made, or verify it beside a running node that has the epoch, such as a witness',
    cause,
  })
}

function otherEpoch({ header, cid }: Target, known: NodeTrust): CodedError {
  return new CodedError(
    'E_LIGHT_CHECKPOINT',
    `epoch ${header.height} of the file is ${cidText(cid)}, and the node ${known.node} has ${known.cid}`,
    { hint: 'the file belongs to another history, or was forged; tell the operators of the mesh' },
  )
}

/** The error of a verifier for which `isFormer` has ruled out too many signatures. */
export function formerSigners(): CodedError {
  return new CodedError(
    'E_LIGHT_TRUST_EXPIRED',
    'the proof is older than the trusting period, and its signers have left the mesh, so their keys may be in other hands',
    { hint: 'compare its SHA-256 with the one that was published when it was made, and then give its --checkpoint' },
  )
}

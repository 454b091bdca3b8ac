import { totalPower } from '../../../consensus/chain/validators.ts'
import { decodeExport } from '../../../consensus/light/file.ts'
import { readSet } from '../../../consensus/light/wire.ts'
import { kairos } from '../../../protocols/shared/advice.ts'
import { anySignal } from '../../../protocols/shared/any-signal.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { rest } from '../../../protocols/shared/pause.ts'
import { peerIdOf, peerOf } from '../../../protocols/shared/peer-of-key.ts'
import { TimeLink, type SignedTime } from '../../../protocols/time/index.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { clock, signTime } from '../time/index.ts'
import { existedBy, isSignedBy, signedPower, STAMP_FORMAT, stampFile, type StampSignature } from './stamp.ts'

/** This is long enough for validators that have just started to get in step. */
const TIMEOUT_MS = 8000
const RETRY_MS = 500
/** Once a quorum has signed, the others get this long, so that a few quick liars cannot withhold the word on UTC. */
const GRACE_MS = 1000

/** Asks the validators of the latest epoch to sign a hash. @throws {CodedError} E_STAMP_QUORUM, E_EPOCH_UNKNOWN */
export async function collectStamp(
  node: NodeContext,
  sha256: Uint8Array,
  from: number | undefined,
  signal: AbortSignal,
): Promise<Uint8Array> {
  const epoch = await node.chain.exportEpoch('latest', from)
  const { validators } = readSet(decodeExport(epoch).validators)
  const signatures: StampSignature[] = []
  const over = new AbortController()
  const timers = [setTimeout(() => over.abort(), TIMEOUT_MS)]
  const asking = anySignal([signal, over.signal])
  await Promise.all(
    validators.map(async ({ key }) => {
      const signed = await askUntilSigned(node, key, sha256, asking)
      if (signed === undefined || !isSignedBy({ ...signed, key }, node.chain.state.mesh, sha256)) return
      signatures.push({ ...signed, key })
      if (existedBy(signatures, validators) !== undefined) timers.push(setTimeout(() => over.abort(), GRACE_MS))
    }),
  )
  for (const timer of timers) clearTimeout(timer)
  signal.throwIfAborted()
  if (existedBy(signatures, validators) !== undefined)
    return stampFile.encode({ format: STAMP_FORMAT, sha256, signatures, epoch })
  const share = Math.floor((100 * signedPower(signatures, validators)) / totalPower(validators))
  const missing = validators
    .filter(({ key }) => !signatures.some((one) => one.key === key))
    .map(({ key }) => peerIdOf(key))
  throw tooFewSigned(node, share, missing)
}

/** @param missing - the peer ids of the validators that did not sign */
export function tooFewSigned({ membership }: NodeContext, percent: number, missing: string[]): CodedError {
  const namesOf = (peerIds: string[]): string => peerIds.map((id) => membership.member(id)?.name || id).join(', ')
  const hint = `${kairos('time sources')} shows which validators are silent or still listening; one whose clock is unconfirmed signs nothing`
  const message = `only ${percent} % of the voting power signed, and a stamp needs more than two thirds`
  return new CodedError('E_STAMP_QUORUM', `${message}; missing: ${namesOf(missing)}`, { hint })
}

async function askUntilSigned(
  node: NodeContext,
  key: Uint8Array,
  sha256: Uint8Array,
  signal: AbortSignal,
): Promise<SignedTime | undefined> {
  while (!signal.aborted) {
    const signed = await ask(node, key, sha256, signal).catch(() => null)
    if (signed !== null) return signed
    await rest(RETRY_MS, signal)
  }
  return undefined
}

async function ask(
  node: NodeContext,
  key: Uint8Array,
  sha256: Uint8Array,
  signal: AbortSignal,
): Promise<SignedTime | null> {
  if (peerIdOf(key) === node.membership.self.peerId) return signTime(node, node.use(clock), sha256)
  const link = await TimeLink.open(node.network.libp2p, peerOf(key), signal)
  const close = (): void => link.close()
  signal.addEventListener('abort', close)
  try {
    signal.throwIfAborted()
    return await link.stamp(sha256)
  } finally {
    signal.removeEventListener('abort', close)
    close()
  }
}

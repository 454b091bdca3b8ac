import { decodeExport, readEpoch } from '../../../../consensus/light/file.ts'
import { readGenesis } from '../../../../consensus/light/genesis.ts'
import { cidText, DEFAULT_TRUSTING_MS, verifyExport } from '../../../../consensus/light/index.ts'
import { trustingMsIn } from '../../../../consensus/light/trusting-period.ts'
import { verifyBytes } from '../../../../protocols/shared/signature.ts'
import type { Io } from '../../../base/cli/io.ts'
import { isStdout, writeOutput } from '../../../base/cli/output.ts'
import { printable, shellWord } from '../../../base/cli/text.ts'
import { chainDirectoryOf } from '../recovery/accepted.ts'
import { digestOf, remember } from './made-here.ts'
import type { Proof } from './cli-trust.ts'

const DAY_MS = 86_400_000

export interface MadeProof extends Proof {
  /** The words after `kairos` that verify it, up to the name of the proof. */
  verb: string[]
  output: string
  /** The proof has signatures that its epoch does not cover. */
  isSignedApart?: true
  /** Writes a file that belongs to the proof. */
  afterWrite?: () => Promise<unknown>
}

/** What a stranger needs besides the file. */
interface ProofAnchors {
  meshId: string
  /** The epoch of the proof as HEIGHT:CID. It never expires. */
  checkpoint: string
  /** Until when the mesh id is enough; null if it is not. */
  genesisUntil: string | null
  trustingMs: number | null
  proofSha256: string
}

/**
 * Writes a proof, lets the local node remember it, and tells the user how a stranger verifies it, now and later.
 *
 * @param document - the command's own report, with its `text`; undefined if standard output is taken
 */
export async function saveProof(io: Io, proof: MadeProof, document: object | undefined, text: string): Promise<void> {
  const isReported = (await writeOutput(io, proof.output, [proof.file])) && document !== undefined
  await proof.afterWrite?.()
  const anchors = anchorsOf(proof)
  if (isReported) await io.document({ ...document, ...anchors }, () => text)
  if (anchors === undefined) return
  if (io.flags.json !== true || !isReported) io.note(adviceOf(proof, anchors))
  // The word of another node must not become that of this one. The proof is whole even if this fails.
  const directory = io.flags.api === undefined ? await chainDirectoryOf(io) : undefined
  if (directory !== undefined) await remember(directory, proof.file).catch(() => undefined)
}

/** @returns undefined for a file that only a later release reads */
function anchorsOf({ file, epochIn }: Proof): ProofAnchors | undefined {
  try {
    const epoch = epochIn?.(file) ?? file
    const content = decodeExport(epoch)
    const { header, cid } = readEpoch(content)
    const until = new Date(readGenesis(content.genesis).created + DEFAULT_TRUSTING_MS)
    return {
      meshId: cidText(header.mesh),
      checkpoint: `${header.height}:${cidText(cid)}`,
      genesisUntil: followsFromGenesis(epoch, header.mesh) ? until.toISOString() : null,
      trustingMs: trustingMsIn(content.state) ?? null,
      proofSha256: digestOf(file),
    }
  } catch {
    return undefined
  }
}

function followsFromGenesis(epoch: Uint8Array, mesh: Uint8Array): boolean {
  try {
    return verifyExport(epoch, { mesh, now: Date.now(), verify: verifyBytes }).trust === 'genesis'
  } catch {
    return false
  }
}

function adviceOf({ verb, output, isSignedApart }: MadeProof, anchors: ProofAnchors): string {
  const { meshId, checkpoint, genesisUntil, trustingMs, proofSha256 } = anchors
  const words = ['kairos', ...verb, isStdout(output) ? 'PROOF' : output]
  const command = printable(words.map((word) => shellWord(word)).join(' '))
  return [
    'Anybody can verify it at any time with this checkpoint. Publish it, or send it separately from the proof:',
    `  ${command} --checkpoint ${checkpoint}`,
    ...(genesisUntil === null
      ? [`The mesh id is ${meshId}.`]
      : [`Until ${genesisUntil.slice(0, 10)}, the mesh id is enough:`, `  ${command} --genesis ${meshId}`]),
    ...(trustingMs === null || trustingMs === DEFAULT_TRUSTING_MS
      ? []
      : [
          `A verifier with an earlier checkpoint adds --trusting-period ${trustingMs % DAY_MS === 0 ? `${trustingMs / DAY_MS}d` : `${trustingMs / 1000}s`}.`,
        ]),
    ...(isSignedApart ? [`Publish the proof’s SHA-256 too, in case its signers lose their keys: ${proofSha256}`] : []),
  ].join('\n')
}

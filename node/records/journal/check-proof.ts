import type { Checkpoint } from '../../../consensus/tlog/checkpoint.ts'
import { leafHash } from '../../../consensus/tlog/hashes.ts'
import { wordOf } from '../../../consensus/tlog/note.ts'
import { parseProof } from '../../../consensus/tlog/proof-file.ts'
import { isIncluded } from '../../../consensus/tlog/proofs.ts'
import { elsewhere, suggest } from '../../../protocols/shared/advice.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { keyOfOrigin, parseOrigin } from './origin.ts'

export interface Checked {
  readonly index: number
  /** The encoded entry, as the journal stores it. */
  readonly entry: Uint8Array
  readonly checkpoint: Checkpoint
  readonly peerId: string
  readonly meshId: string
  /** The peer ids of the mesh's witnesses that cosigned the checkpoint. */
  readonly witnesses: readonly string[]
}

/**
 * Checks a proof offline, in Node or in a browser. The journal's key is derived from its origin.
 *
 * @throws {CodedError} E_JOURNAL_PROOF, naming what is wrong
 */
export function checkProof(text: string, file: string): Checked {
  const fail = (what: string): never => {
    throw new CodedError('E_JOURNAL_PROOF', `${file}: ${what}`, {
      hint: suggest`create the proof again: ${elsewhere('journal prove', ['INDEX', '-o', 'FILE'])}`,
    })
  }
  const parsed = parseProof(text) ?? fail('the file is not a proof of a journal entry, or it is truncated')
  const { checkpoint, index, proof, extra } = parsed
  const origin = parseOrigin(checkpoint.origin) ?? fail(`the log ${checkpoint.origin} is not a Kairos journal`)
  const key = keyOfOrigin(checkpoint.origin, 'plain')!
  const word = wordOf(checkpoint.note, key)
  if (word === undefined) fail('the journal’s own signature is missing')
  if (word === false) fail('the head of the journal was changed: its signature is not valid')
  const entry = extra ?? fail('the entry itself is missing')
  if (!isIncluded({ leaf: leafHash(entry), index, proof }, checkpoint))
    fail(`entry ${index} does not match the journal at that index: it was changed or moved`)
  const ofMesh = checkpoint.note.signatures.flatMap(({ name }) => {
    const { peerId, meshId } = parseOrigin(name) ?? {}
    const isOther = meshId === origin.meshId && peerId !== origin.peerId
    return isOther && wordOf(checkpoint.note, keyOfOrigin(name, 'timed')!) ? [peerId!] : []
  })
  return { index, entry, checkpoint, peerId: origin.peerId, meshId: origin.meshId, witnesses: [...new Set(ofMesh)] }
}

import { requireCurrent } from './counter.ts'
import { sealText, type Seal } from './seal-file.ts'
import { openSeal } from './seal.ts'

/** Asks the TPM what the next start will ask it. A passphrase is not asked for. @returns the good news */
export async function checkSeal(seal: Seal): Promise<string> {
  if (seal.with === 'tpm') await requireCurrent(seal, await openSeal(seal))
  return `${seal.peerId}, sealed with ${sealText(seal)}`
}

// A counter in the TPM never goes back, so it exposes a directory that was put back from an earlier run. The key file
// holds the value that belongs to the directory. The file is written before the TPM counts, so a power cut can leave the
// file ahead of the TPM, but never behind it.
import { createHmac, randomInt } from 'node:crypto'
import type { Ed25519PrivateKey } from '@libp2p/interface'
import { kairos } from '../../../protocols/shared/advice.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { isRefusal, REASONS, withTpm, type Tpm } from '../tpm/tpm.ts'
import { keyFor } from './cipher.ts'
import { writeSeal, type TpmSeal } from './seal-file.ts'

type Counter = TpmSeal['counter']

/** The indexes that the TCG leaves to the owner of a machine. */
const INDEXES = [0x1800000, 0x1c00000] as const

export async function createCounter(tpm: Tpm, key: Ed25519PrivateKey): Promise<Counter> {
  const index = randomInt(...INDEXES)
  try {
    await tpm.run(`nvdefine ${index} -C o -s 8 -a nt=counter|authread|authwrite|no_da`)
  } catch (error) {
    if (isRefusal(error, REASONS.indexTaken)) return createCounter(tpm, key)
    throw error
  }
  // A counter has no value before its first step.
  await tpm.run(`nvincrement ${index}`)
  return signed(key, index, (await readCounter(tpm, index))!)
}

/** Frees the TPM's memory. Copies of the directory then start no more. */
export async function removeCounter({ tpm: name, counter }: TpmSeal): Promise<void> {
  await withTpm(name, (tpm) => tpm.run(`nvundefine ${counter.index} -C o`))
}

/** @returns `gone` if the TPM has no such counter, and `old` if the directory is from an earlier run */
export function compareCounter(seal: TpmSeal, key: Ed25519PrivateKey): Promise<'current' | 'old' | 'gone'> {
  return withTpm(seal.tpm, async (tpm) => {
    const value = await readCounter(tpm, seal.counter.index)
    if (value === undefined) return 'gone'
    return isCurrent(seal.counter, value, key) ? 'current' : 'old'
  })
}

/** @throws {CodedError} E_KEY_ROLLBACK */
export async function requireCurrent(seal: TpmSeal, key: Ed25519PrivateKey): Promise<void> {
  if ((await compareCounter(seal, key)) !== 'current') throw putBack()
}

/**
 * Makes every earlier copy of the directory an old one.
 *
 * @param isRestored - a restore has made the directory the current one, whatever its value is
 * @returns the seal as it is now on the disk
 * @throws {CodedError} E_KEY_ROLLBACK if another copy has run in the meantime
 */
export function advanceCounter(file: string, seal: TpmSeal, key: Ed25519PrivateKey, isRestored = false) {
  const { index } = seal.counter
  return withTpm(seal.tpm, async (tpm): Promise<TpmSeal> => {
    const value = await readCounter(tpm, index)
    const isValid = value !== undefined && isCurrent(seal.counter, value, key)
    if (!isValid && !isRestored) throw putBack()
    const counter =
      value === undefined
        ? await createCounter(tpm, key)
        : signed(key, index, (isValid ? seal.counter.value : value) + 1)
    await writeSeal(file, { ...seal, counter })
    for (let at = value ?? counter.value; at < counter.value; at++) await tpm.run(`nvincrement ${index}`)
    return { ...seal, counter }
  })
}

export function putBack(): CodedError {
  return new CodedError('E_KEY_ROLLBACK', 'the TPM’s counter shows that this directory is from an earlier run', {
    hint: `an older copy lacks later votes and revocations, so put the newest copy of the directory back. If that copy is lost, let a new node join in place of this one, or run ${kairos('restore FILE')} if the cell is lost too. ${kairos('key unseal --force')} accepts this directory as it is`,
  })
}

function isCurrent({ index, value, mac }: Counter, inTpm: number, key: Ed25519PrivateKey): boolean {
  return value >= inTpm && mac === signed(key, index, value).mac
}

function signed(key: Ed25519PrivateKey, index: number, value: number): Counter {
  return {
    index,
    value,
    mac: createHmac('sha256', keyFor(key, 'counter')).update(`${index} ${value}`).digest('base64'),
  }
}

async function readCounter(tpm: Tpm, index: number): Promise<number | undefined> {
  try {
    return Number((await tpm.run(`nvread ${index} -s 8`)).readBigUInt64BE())
  } catch (error) {
    if (isRefusal(error, REASONS.noSuchHandle)) return undefined
    throw error
  }
}

// `kairos key seal` and `kairos key unseal`. They belong to backups, because a backup is their condition and way back.
import { existsSync } from 'node:fs'
import { chmod, lstat, open, readdir, realpath } from 'node:fs/promises'
import { join, sep } from 'node:path'
import type { Ed25519PrivateKey } from '@libp2p/interface'
import { kairos } from '../../../protocols/shared/advice.ts'
import { CodedError, codeOf, messageOf } from '../../../protocols/shared/errors.ts'
import { readSource } from '../../base/cli/input.ts'
import { advise, type Io } from '../../base/cli/io.ts'
import { requireDrives } from '../../base/host/drives.ts'
import { atWorkplace, type Workplace } from '../../base/cli/workplace.ts'
import { loadConfig } from '../../base/config/node-config.ts'
import { applyConfiguredPaths, type Paths } from '../../base/config/paths.ts'
import { EXIT } from '../../base/host/error-kinds.ts'
import { advanceCounter, compareCounter, putBack, removeCounter, requireCurrent } from '../../base/sealing/counter.ts'
import { passphraseFrom, peerIdOfKey, sealOf } from '../../base/sealing/node-key.ts'
import { choosePassphrase } from '../../base/sealing/passphrase.ts'
import { sealText, writeSeal, type Seal, type TpmSeal } from '../../base/sealing/seal-file.ts'
import { openSeal, sealWithPassphrase, sealWithTpm } from '../../base/sealing/seal.ts'
import { eraseReplaced, settleStores } from '../../base/sealing/stores.ts'
import { openDatabase } from '../../base/storage/database.ts'
import { writeFileDurable } from '../../base/storage/files.ts'
import { formatNodeKey, isSealed, parseNodeKey } from '../../base/storage/key-file.ts'
import { RECOVER_HINT } from '../../base/storage/storage-error.ts'
import { textOf } from '../../base/text/decode.ts'
import { finishRestore } from './commit.ts'
import { verifyBackup } from './verify.ts'
import { IS_WINDOWS } from '../../base/system/system.ts'

export interface UnsealFlags {
  backup?: string
  force?: true
}

export interface SealFlags extends UnsealFlags {
  backup: string
  /** Without a TPM, the key is sealed with a passphrase. */
  tpm?: string
  pcrs?: number[]
}

/** The state of Secure Boot, which an update of the system does not change. */
const DEFAULT_PCRS = [7]
/** An exported key is shorter than this, and every backup is longer. */
const MAX_KEY_BYTES = 512
const SEARCHED_BYTES = 1_048_576

/** The key comes from the backup, so a sealed key is sealed anew without ever being written unencrypted. */
export function runSeal(io: Io, { backup, force, tpm, pcrs }: SealFlags): Promise<void> {
  return atWorkplace(io, async (place) => {
    const { paths } = place
    await finishRestore(paths.root)
    const old = await sealOf(paths.key)
    const key = await keyInBackup(io, backup, await peerIdOfKey(paths.key))
    await requireNoCopy(paths, backup, key)
    const counted = await checkOldCounter(io, old, key, force)
    const seal = await (tpm === undefined
      ? sealWithPassphrase(key, await choosePassphrase(io))
      : sealWithTpm(key, tpm, pcrs ?? (old?.with === 'tpm' ? old.pcrs : DEFAULT_PCRS)))
    try {
      await settle(place, key, true)
    } catch (error) {
      if (seal.with === 'tpm') await dropCounter(io, seal)
      throw error
    }
    await replaceAndErase(paths.key, seal)
    if (counted !== undefined) await dropCounter(io, counted)
    const document = { peerId: seal.peerId, file: paths.key, sealed: seal.with }
    await io.document(document, () => `${paths.key} is sealed with ${sealText(seal)}`)
    advise(
      io,
      `The backup holds the key unencrypted, so keep it away from this machine.\nnext: ${kairos('up', '')}, or ${kairos('run', '')} in this terminal`,
    )
  })
}

export function runUnseal(io: Io, { backup, force }: UnsealFlags): Promise<void> {
  return atWorkplace(io, async (place) => {
    const { key: file, root } = place.paths
    await finishRestore(root)
    const [seal, peerId] = [await sealOf(file), await peerIdOfKey(file)]
    if (seal !== undefined) {
      const key = await (backup === undefined ? openSeal(seal, passphraseFrom(io)) : keyInBackup(io, backup, peerId))
      if (seal.with === 'tpm' && backup === undefined && !force) await requireCurrent(seal, key)
      const counted = await checkOldCounter(io, seal, key, force)
      await settle(place, key, false)
      await writeFileDurable(file, formatNodeKey(key))
      if (counted !== undefined) await dropCounter(io, counted)
    }
    await io.document({ peerId, file, sealed: null }, () => `${file} is not sealed`)
  })
}

/** A restore begins a new generation on purpose, so the TPM's counter must accept the directory afterwards. */
export async function countRestore(io: Io, file: string, seal: TpmSeal): Promise<void> {
  try {
    await advanceCounter(file, seal, await openSeal(seal), true)
  } catch (error) {
    if (!(error instanceof CodedError)) throw error
    advise(io, `The data is restored, but the node cannot start yet: ${error.message}\n${error.hint}`)
    io.exitCode = EXIT.refused
  }
}

async function keyInBackup(io: Io, file: string, peerId: string): Promise<Ed25519PrivateKey> {
  const text = await keyTextIn(readSource(io, file), file)
  if (text === undefined || isSealed(text))
    throw new CodedError('E_INVALID_INPUT', `${file} does not hold the unencrypted key of a node`, {
      hint: `make the backup with ${kairos('backup --secrets')} or ${kairos('key export')}`,
    })
  const key = parseNodeKey(text, file)
  if (key.publicKey.toString() === peerId) return key
  throw new CodedError('E_BACKUP_FOREIGN', `${file} does not hold the key of ${peerId}`, {
    hint: 'nothing was changed; give a backup that this node has made',
  })
}

async function keyTextIn(source: AsyncIterable<Uint8Array>, file: string): Promise<string | undefined> {
  const chunks = source[Symbol.asyncIterator]()
  let head = Buffer.alloc(0)
  while (head.length <= MAX_KEY_BYTES) {
    const next = await chunks.next()
    if (next.done === true) return textOf(head, file)
    head = Buffer.concat([head, next.value])
  }
  if (isSealed(head.toString('latin1'))) return undefined
  async function* whole(): AsyncGenerator<Uint8Array> {
    yield head
    yield* { [Symbol.asyncIterator]: () => chunks }
  }
  return (await verifyBackup(whole())).files.key?.toString()
}

/** Sealing would protect nothing while a readable copy of the key lies beside it. */
async function requireNoCopy({ root, key: file }: Paths, backup: string, key: Ed25519PrivateKey): Promise<void> {
  const refuse = (what: string, hint: string) =>
    new CodedError('E_INVALID_INPUT', `${what}, so the key could still be read from the disk`, { hint })
  const own = await lstat(file)
  if (own.isSymbolicLink() || own.nlink > 1)
    throw refuse(`${file} is a link`, 'replace the link with the key file itself, and keep no other copy')
  const given = backup === '-' ? '' : await realpath(backup).catch(() => '')
  if (given.startsWith((await realpath(root)) + sep))
    throw refuse(`${backup} lies in the node’s directory`, 'move it to another disk')
  const secret = formatNodeKey(key).trimEnd().split('\n').at(-1)!
  for (const entry of await readdir(root, { withFileTypes: true })) {
    const other = join(root, entry.name)
    if (entry.isFile() && other !== file && (await holds(other, secret)))
      throw refuse(`${other} holds the key unencrypted`, 'move it to another disk, or erase it')
  }
}

/** Searches the end of a file, where both an exported key and a backup have the key. */
async function holds(file: string, text: string): Promise<boolean> {
  const handle = await open(file).catch(() => undefined)
  if (handle === undefined) return false
  try {
    const { size } = await handle.stat()
    const length = Math.min(size, SEARCHED_BYTES)
    return (await handle.read(Buffer.alloc(length), 0, length, size - length)).buffer.includes(text)
  } finally {
    await handle.close()
  }
}

/**
 * A new seal must not launder a directory that was put back. Only the old TPM can tell, and it may be lost.
 *
 * @returns the old seal if its counter is still there
 */
async function checkOldCounter(io: Io, old: Seal | undefined, key: Ed25519PrivateKey, force?: true) {
  if (old?.with !== 'tpm') return undefined
  const state = await compareCounter(old, key).catch((error: unknown) => {
    if (!codeOf(error).startsWith('E_TPM_')) throw error
    return 'gone'
  })
  if (state === 'old' && force !== true) throw putBack()
  if (state !== 'gone') return old
  io.note('The counter of the old seal cannot be read, so nothing shows whether this directory is the newest one.')
  return undefined
}

async function dropCounter(io: Io, seal: TpmSeal): Promise<void> {
  await removeCounter(seal).catch((error: unknown) =>
    io.note(`An unused counter stays in the TPM (\`tpm2 nvundefine ${seal.counter.index}\`): ${messageOf(error)}`),
  )
}

async function settle({ paths, env }: Workplace, key: Ed25519PrivateKey, toSeal: boolean): Promise<void> {
  const { data } = applyConfiguredPaths(paths, (await loadConfig({ path: paths.config, env })).config)
  await requireDrives(paths, env)
  if (!existsSync(data)) return
  const database = await openDatabase(data, { onFatal: () => undefined, migrations: 'node', remedy: RECOVER_HINT })
  try {
    const stores = await settleStores(database, key, toSeal)
    // An earlier attempt may have been interrupted after it had encrypted a store.
    for (const store of stores.values()) await eraseReplaced(database, store)
  } finally {
    await database.close()
  }
}

/** Overwrites the old file only when the new one is safe. Windows cannot replace a file that is open. */
async function replaceAndErase(file: string, seal: Seal): Promise<void> {
  if (IS_WINDOWS) return writeSeal(file, seal)
  // A key that its owner has made read-only could not be overwritten.
  await chmod(file, 0o600).catch(() => undefined)
  const old = await open(file, 'r+').catch(() => undefined)
  try {
    await writeSeal(file, seal)
    await old?.writeFile(Buffer.alloc((await old.stat()).size))
    await old?.sync()
  } finally {
    await old?.close()
  }
}

import { existsSync } from 'node:fs'
import { generateKeyPair } from '@libp2p/crypto/keys'
import { createGenesis, foundingReference, meshIdOf, type Genesis } from '../../../protocols/admission/index.ts'
import { kairos } from '../../../protocols/shared/advice.ts'
import { CodedError, codeOf } from '../../../protocols/shared/errors.ts'
import type { Config } from '../../base/config/schema.ts'
import type { Paths } from '../../base/config/paths.ts'
import { genesisText, readMembership } from '../../mesh/membership/index.ts'
import { peerIdOfKey, sealOf } from '../../base/sealing/node-key.ts'
import { formatNodeKey, parseNodeKey } from '../../base/storage/key-file.ts'
import { readText } from '../../base/storage/text-file.ts'
import { placesOf } from './places.ts'
import type { Verified } from './verify.ts'

/** Which node a restore makes of a directory. */
export interface Identity {
  /**
   * `same`: the node that made the backup. `member`: another full node of its cell, whose directory this is. `new`: the
   * founder of a new mesh, because no key of the old one is at hand.
   */
  kind: 'same' | 'member' | 'new'
  peerId: string
  meshId: string
  genesis: Genesis
  /** A new mesh that only serves to look at the backup, and so gets neither its key nor its configuration. */
  isTrial?: true
  /** Whether the directory was this node's before, so that the stores which are whole can stay. */
  isOwnDirectory: boolean
  /** The files that the directory lacks. */
  files: Partial<Record<'key' | 'certificate' | 'genesis', Uint8Array | string>>
}

const UNREADABLE = new Set(['E_KEY_MISSING', 'E_KEY_INVALID', 'E_MEMBERSHIP_CORRUPT'])

/**
 * @param keyFile - what `kairos key export` wrote
 * @throws {CodedError} E_BACKUP_FOREIGN, E_KEY_MISSING
 */
export async function identityFor(backup: Verified, paths: Paths, config: Config, keyFile?: string): Promise<Identity> {
  const { header, files, genesis } = backup
  const [own, membership] = [
    await unlessUnreadable(peerIdOfKey(paths.key)),
    await unlessUnreadable(readMembership(paths)),
  ]
  const given = await givenKey(backup, keyFile)
  if (membership !== undefined && meshIdOf(membership.genesis) !== header.meshId)
    throw foreign(
      `the backup belongs to the mesh ${header.meshId}, but ${paths.root} belongs to ${meshIdOf(membership.genesis)}`,
    )
  if (own !== undefined && own !== header.peerId) {
    if (membership === undefined || config.node.role !== 'full' || config.node.cell !== header.cell)
      throw foreign(
        `the node in ${paths.root} is not a full node of the cell ${header.cell}, to which the backup belongs`,
      )
    return { kind: 'member', peerId: own, meshId: header.meshId, genesis, isOwnDirectory: true, files: {} }
  }
  if (own === undefined && membership !== undefined && existsSync(paths.config) && config.name !== header.name)
    throw foreign(`${paths.root} is the directory of ${config.name}, but ${header.name} made the backup`)
  const hasKey = (own ?? given) !== undefined
  if (!hasKey && (membership !== undefined || existsSync(paths.key))) throw keyNeeded(paths)
  if (!hasKey) return newMesh(backup)
  const lacking = {
    ...(own === undefined && { key: given! }),
    ...(files.certificate !== undefined && own === undefined && { certificate: files.certificate }),
    ...(files.certificate !== undefined && !membership?.chain.length && { certificate: files.certificate }),
    ...(membership === undefined && { genesis: files.genesis! }),
  }
  return {
    kind: 'same',
    peerId: header.peerId,
    meshId: header.meshId,
    genesis,
    isOwnDirectory: own !== undefined,
    files: lacking,
  }
}

/** @throws {CodedError} E_BACKUP_FOREIGN if any part of a node is there, also by a setting in the environment */
export async function identityOfTrial(backup: Verified, paths: Paths): Promise<Identity> {
  const parts = [paths.key, paths.genesis, paths.config, paths.blocks, ...Object.values(placesOf(paths))]
  const taken = parts.find((path) => existsSync(path))
  if (taken !== undefined) throw foreign(`a backup is tried only in an empty directory, but ${taken} exists`)
  return { ...(await newMesh(backup, 'trial')), isTrial: true }
}

/**
 * The key for a directory that has lost nothing else.
 *
 * @returns the text of its file
 * @throws {CodedError} E_KEY_EXISTS, E_KEY_MISSING, E_BACKUP_FOREIGN
 */
export async function lostKeyOf(backup: Verified, paths: Paths, config: Config): Promise<string> {
  if ((await unlessUnreadable(sealOf(paths.key))) !== undefined)
    throw new CodedError('E_KEY_EXISTS', `${paths.key} is sealed, and a key is never replaced`, {
      hint: `if the seal does not open, run ${kairos('key unseal --backup FILE')}`,
    })
  if ((await unlessUnreadable(peerIdOfKey(paths.key))) !== undefined)
    throw new CodedError('E_KEY_EXISTS', `${paths.key} is intact, and a key is never replaced`, {
      hint: `start the node with ${kairos('run')}`,
    })
  if (backup.files.key === undefined) throw keyNeeded(paths)
  const genesis = (await readMembership(paths))?.genesis
  const { meshId, cell, name } = backup.header
  if (genesis === undefined || meshIdOf(genesis) !== meshId || config.node.cell !== cell || config.name !== name)
    throw foreign(`${paths.root} is not the directory of the node ${name}, which made the backup`)
  return backup.files.key.toString()
}

/** @returns the text of the key's file */
async function givenKey({ header, files }: Verified, keyFile?: string): Promise<string | undefined> {
  if (keyFile === undefined) return files.key?.toString()
  const key = parseNodeKey(await readText(keyFile), keyFile)
  if (key.publicKey.toString() === header.peerId) return formatNodeKey(key)
  throw new CodedError('E_BACKUP_FOREIGN', `${keyFile} is not the key of ${header.peerId}, which made the backup`, {
    hint: 'nothing was changed; give the key of that node, or use a backup that the node with this key made',
  })
}

async function newMesh({ header: { name, cell }, genesis: old }: Verified, meshName = old.name): Promise<Identity> {
  const key = await generateKeyPair('Ed25519')
  const peerId = key.publicKey.toString()
  const { omega, collapseThreshold, epochMs } = old
  const settings = { name: meshName, reference: foundingReference(old), omega, collapseThreshold, epochMs }
  const genesis = createGenesis([{ peerId, name, role: 'full', cell }], settings)
  const files = { key: formatNodeKey(key), genesis: genesisText(genesis) }
  return { kind: 'new', peerId, meshId: meshIdOf(genesis), genesis, isOwnDirectory: false, files }
}

async function unlessUnreadable<T>(reading: Promise<T>): Promise<T | undefined> {
  try {
    return await reading
  } catch (error) {
    if (UNREADABLE.has(codeOf(error))) return undefined
    throw error
  }
}

function foreign(message: string): CodedError {
  return new CodedError('E_BACKUP_FOREIGN', message, {
    hint: 'nothing was changed; restore it into an empty directory, which you name with --path',
  })
}

function keyNeeded({ root }: Paths): CodedError {
  return new CodedError('E_KEY_MISSING', `neither ${root} nor the backup has the key of this node`, {
    hint: 'give an exported key with --key FILE, or restore into an empty directory, which starts a new mesh',
  })
}

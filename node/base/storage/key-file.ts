import { generateKeyPair, privateKeyFromProtobuf, privateKeyToProtobuf } from '@libp2p/crypto/keys'
import type { Ed25519PrivateKey } from '@libp2p/interface'
import { existsSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { inspect } from 'node:util'
import { kairos, RESTORE_KEY, suggest } from '../../../protocols/shared/advice.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { readSecretFile, writeFileDurable } from './files.ts'
import { isMissing } from './storage-error.ts'

/**
 * The node key on disk: lines that start with `#` are comments, the rest is the libp2p PrivateKey
 * protobuf in base64 – what kubo keeps as Identity.PrivKey, so a key moves between the two.
 */
const HEADER = '# Kairos node key. Whoever reads it is this node: keep it secret, mode 0600.\n'
/** A sealed key has this line instead, and then a line of JSON (docs/extras/sealing.md). */
export const SEALED_HEADER = `# Kairos node key, sealed. ${kairos('key unseal')} stores it unencrypted again.\n`
const KEY_REMEDY = suggest`copy the file that ${kairos('key export')} wrote to its place, or run ${RESTORE_KEY} with a backup`

/**
 * Makes a new key and keeps it.
 *
 * @throws {CodedError} E_KEY_EXISTS: a key is never replaced
 */
export async function createNodeKey(file: string): Promise<Ed25519PrivateKey> {
  const key = await generateKeyPair('Ed25519')
  try {
    await writeFileDurable(file, formatNodeKey(key), { exclusive: true })
  } catch (error) {
    if ((error as { cause?: NodeJS.ErrnoException }).cause?.code !== 'EEXIST') throw error
    throw new CodedError('E_KEY_EXISTS', `a node key already exists: ${file}`, {
      hint: 'use it, or choose another directory with --path',
    })
  }
  return guard(key)
}

/**
 * @param unseal - opens the key if it is sealed
 * @throws {CodedError} E_KEY_MISSING, E_KEY_INVALID, E_MODE_TOO_WIDE
 */
export async function loadNodeKey(file: string, unseal?: () => Promise<Ed25519PrivateKey>): Promise<Ed25519PrivateKey> {
  const text = await readKeyFile(file)
  return unseal !== undefined && isSealed(text) ? unseal() : parseNodeKey(text, file)
}

/** Nothing tells a new directory from the place of a drive that is not mounted. */
export const NO_NODE_REMEDY = `create a mesh with ${kairos('up')}, or join one with ${kairos('up TICKET')}; ${kairos('init')} and ${kairos('join')} do so without a service. If the node lies on a drive that is not mounted, mount it instead`

// oxlint-disable-next-line kairos/no-english-match -- this is a file format
export const isSealed = (text: string): boolean => text.startsWith(SEALED_HEADER)

/** @throws {CodedError} E_KEY_MISSING, E_MODE_TOO_WIDE */
export function readKeyFile(file: string): Promise<string> {
  return readSecretFile(file).catch((error: unknown) => {
    if (!isMissing((error as { cause?: unknown }).cause)) throw error
    const hint = existsSync(join(dirname(file), 'genesis'))
      ? suggest`this node had a key before, so ${KEY_REMEDY}`
      : NO_NODE_REMEDY
    throw new CodedError('E_KEY_MISSING', `no node key at ${file}`, { hint })
  })
}

/** The text of a key file: for `key export` and nothing else. */
export function formatNodeKey(key: Ed25519PrivateKey): string {
  return `${HEADER}${Buffer.from(privateKeyToProtobuf(key)).toString('base64')}\n`
}

/** @param origin - where the text is from, for the error */
export function parseNodeKey(text: string, origin: string): Ed25519PrivateKey {
  const body = text.split('\n').filter((line) => !line.startsWith('#'))
  const key = decode(body.join('').trim())
  if (key?.type !== 'Ed25519') {
    throw new CodedError('E_KEY_INVALID', `${origin} holds no ed25519 node key`, {
      hint: suggest`a new key is a new node, so ${KEY_REMEDY}`,
    })
  }
  return guard(key)
}

function decode(base64: string) {
  try {
    const bytes = Buffer.from(base64, 'base64')
    // Buffer skips invalid base64, so accept only text that encodes back to itself.
    return bytes.toString('base64') === base64 ? privateKeyFromProtobuf(bytes) : undefined
  } catch {
    return undefined
  }
}

/** Keeps the bytes out of logs: `console.log`, `inspect` and `JSON.stringify` show the public key only. */
export function guard(key: Ed25519PrivateKey): Ed25519PrivateKey {
  const shown = () => `Ed25519PrivateKey(${key.publicKey.toString()})`
  Object.defineProperty(key, 'raw', { enumerable: false })
  Object.defineProperty(key, 'toJSON', { value: shown })
  Object.defineProperty(key, inspect.custom, { value: shown })
  return key
}

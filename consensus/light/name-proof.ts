import { CodedError } from '../../protocols/shared/errors.ts'
import { encode, type Data } from './cbor.ts'
import { MAX_EXPORT_BYTES, type ExportBytes } from './file.ts'
import { bytesOf, cidBytesOf, decodeWithin, fieldsOf, listOf, malformed, textOf, tupleOf, wholeOf } from './read.ts'
import { entryIn, MAX_PATH } from './state-entry.ts'
import { verifyExport, type ExportTrust, type VerifiedExport } from './verify-export.ts'

export const MAX_NAME_PROOF_BYTES = MAX_EXPORT_BYTES + 8_388_608
const FILE = { maxBytes: MAX_NAME_PROOF_BYTES, maxItems: MAX_PATH + 16 }
const VALUE = { maxBytes: 4096, maxItems: 64 }
/** An epoch, and the mesh's state, which has a few values for each of its thousand members. */
const STATE = { maxBytes: 1_048_576, maxItems: 65_536 }
const MAX_OPERATORS = 64
const MAX_VERSIONS = 16
const LAST_DATE = 8.64e15

/** The unverified contents of a name proof. */
export interface NameProof {
  readonly cell: string
  readonly name: string
  /** blocks from the attested root to the name */
  readonly path: readonly Uint8Array[]
  /** an exported epoch, with the state of the mesh before it */
  readonly epoch: Uint8Array
}

/** What a name stood for. */
export interface NameVersion {
  readonly cid: string
  /** peer id of the node that was asked to set it */
  readonly by: string
  /** Unix ms, by the clocks of the cell */
  readonly time: number
}

export interface VerifiedName {
  readonly cell: string
  readonly name: string
  /** the newest first */
  readonly versions: readonly [NameVersion, ...NameVersion[]]
  /** An index in the cell's log. The proof with the greater index is the newer one. */
  readonly index: number
  /** The epoch that proves the name. */
  readonly epoch: VerifiedExport
}

export function encodeNameProof({ cell, name, path, epoch }: NameProof): Uint8Array {
  return encode(new Map<string, Data>(Object.entries({ v: 1, cell, name, path, epoch })))
}

/** @throws {CodedError} E_LIGHT_FILE */
export function decodeNameProof(bytes: Uint8Array): NameProof {
  const file = fieldsOf(
    'the file',
    decodeWithin('the file', bytes, FILE),
    ...(['v', 'cell', 'name', 'path', 'epoch'] as const),
  )
  if (file.v !== 1) throw malformed('the file is of a later version than this program reads')
  const [cell, name] = [textOf('the cell', file.cell), textOf('the name', file.name)]
  const path = listOf('the path', file.path, MAX_PATH).map((block) => bytesOf('a block of the path', block))
  return { cell, name, path, epoch: bytesOf('the epoch', file.epoch) }
}

/**
 * Verifies what content a name of a cell stands for: more than half of the cell's members have signed the state that
 * contains the name, and the mesh's validators have signed an epoch with that attestation.
 *
 * @throws {CodedError} as `verifyExport`; E_LIGHT_PATH: the blocks prove nothing; E_LIGHT_NO_NAME: they show
 *   no such name
 */
export function verifyName(bytes: Uint8Array, trust: ExportTrust): VerifiedName {
  const { cell, name, path, epoch: exported } = decodeNameProof(bytes)
  const epoch = verifyExport(exported, trust)
  const { index, root } = attestedIn(epoch.content, cell)
  const versions = versionsIn(root, name, path)
  if (versions === undefined)
    throw new CodedError('E_LIGHT_NO_NAME', `the file shows no name ${name} of the cell ${cell}`, {
      hint: 'ask the operator of that cell for the current name',
    })
  return { cell, name, versions, index, epoch }
}

/** @returns undefined where the state has no such name @throws {CodedError} E_LIGHT_PATH, E_LIGHT_FILE */
export function versionsIn(
  root: Uint8Array,
  name: string,
  path: readonly Uint8Array[],
): VerifiedName['versions'] | undefined {
  const value = entryIn(root, `feature/names/${name}`, path)
  if (value === undefined) return undefined
  const [newest, ...earlier] = listOf('the versions', decodeWithin('a name', value, VALUE), MAX_VERSIONS).map(versionOf)
  if (newest === undefined) throw malformed('the name has no version')
  return [newest, ...earlier]
}

/**
 * A lying cell can store anything here, so this returns only values that are safe to print and to convert to a date.
 */
function versionOf(value: Data): NameVersion {
  const [cid, by, time] = tupleOf('a version', value, 3)
  return {
    cid: wordOf('its CID', cid!),
    by: wordOf('its author', by!),
    time: wholeOf('its time', time!, 0, LAST_DATE),
  }
}

function wordOf(what: string, value: Data): string {
  const text = textOf(what, value)
  if (/^[A-Za-z0-9]{1,256}$/.test(text)) return text
  throw malformed(`${what} is not valid`)
}

export interface AttestedRoot {
  /** An index in the cell's log. */
  readonly index: number
  /** CID of the cell's tree of proofs, 36 bytes */
  readonly root: Uint8Array
}

/**
 * Returns a cell's latest attestation as of a verified epoch: from the epoch itself, or else from the state before it.
 *
 * @throws {CodedError} E_LIGHT_NO_NAME where it had said nothing yet
 */
export function attestedIn({ epoch, state }: Pick<ExportBytes, 'epoch' | 'state'>, cell: string): AttestedRoot {
  return rootOf(attestationsIn(epoch).find((one) => one.get('cell') === cell) ?? attestedBefore(state, cell), cell)
}

/**
 * Returns what a cell had attested by the time of an epoch. That time is the one of the votes for the epoch before, so
 * the epoch's own attestations may be younger, and do not count.
 *
 * @throws {CodedError} as `attestedIn`
 */
export function attestedByTimeOf({ state }: Pick<ExportBytes, 'state'>, cell: string): AttestedRoot {
  return rootOf(attestedBefore(state, cell), cell)
}

function rootOf(attested: Fields | undefined, cell: string): AttestedRoot {
  if (attested === undefined)
    throw new CodedError('E_LIGHT_NO_NAME', `the cell ${cell} had not attested any state by that epoch`, {
      hint: 'check the name of the cell, or ask for a newer proof',
    })
  return {
    index: wholeOf('the index', attested.get('index') ?? null),
    root: cidBytesOf('the root', attested.get('root') ?? null),
  }
}

type Fields = ReadonlyMap<string, Data>

function attestationsIn(epoch: Uint8Array): Fields[] {
  const parts = tupleOf('the epoch', decodeWithin('the epoch', epoch, STATE), 6)
  const list = decodeWithin('the attestations', bytesOf('the attestations', parts[3]!), STATE)
  return listOf('the attestations', list, MAX_OPERATORS).map((bytes) => {
    const signed = mapOf(decodeWithin('an attestation', bytesOf('an attestation', bytes), STATE))
    return mapOf(decodeWithin('an attestation', bytesOf('an attestation', signed.get('a') ?? null), STATE))
  })
}

function attestedBefore(state: Uint8Array | null, cell: string): Fields | undefined {
  if (state === null) throw malformed('the file lacks the state before the epoch, which holds the cell’s attestation')
  const operators = mapOf(decodeWithin('the state', state, STATE)).get('operators') ?? null
  const operator = listOf('the operators', operators, MAX_OPERATORS)
    .map(mapOf)
    .find((one) => one.get('cell') === cell)
  const attested = operator?.get('attested') ?? null
  return attested === null ? undefined : mapOf(attested)
}

function mapOf(value: Data): Fields {
  if (value instanceof Map) return value as Fields
  throw malformed('a part of the epoch has no fields')
}

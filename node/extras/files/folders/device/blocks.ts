/** Connects the format to the node's block store, which sees only ciphertext and signed lists. */
import type { CID } from 'multiformats/cid'
import type { NodeContext } from '../../../../base/host/node-context.ts'
import type { Lease } from '../../../../files/content/index.ts'
import { sharedContent } from '../../../../files/shared-content/index.ts'
import {
  readPieces,
  Tree,
  writePiecesTo,
  type Entry,
  type FileEntry,
  type Get,
  type Keyring,
  type Piece,
  type Put,
} from '../format/index.ts'
import type { StoredEntry, StoredFile, VersionReader } from '../sync/ports.ts'

/**
 * Reads blocks from the store, or else from the mesh, where it asks these peers first.
 *
 * @param isLent - the caller releases each leaf, which can therefore stay in pooled memory
 */
export function getFrom(
  { content }: NodeContext,
  members: readonly string[],
  signal: AbortSignal,
  isLent = false,
): Get {
  const get = content.fetch([], { members, isForSending: isLent })
  return Object.assign((cid: CID) => get(cid, signal), { release: get.release })
}

/** A home cell of another operator may fetch the blocks that were written for it, and no others that a version names. */
export function putUnder(node: NodeContext, lease: Lease, home: string): Put {
  const put: Put = (cid, bytes) => node.content.put(cid, bytes, lease)
  if (home === node.membership.self.cell) return put
  return (cid, bytes) => put(cid, bytes).then(async () => (await node.load(sharedContent)).give(home, cid))
}

export const refOf = (pieces: readonly Piece[]): string =>
  pieces
    .map(({ cid, hash, size = '', key = '' }) => `${cid}:${hash}${size || key ? `:${size}` : ''}${key && `:${key}`}`)
    .join(' ')

export function piecesOf({ ref }: StoredFile): Piece[] {
  return ref.split(' ').map((piece) => {
    const [cid = '', hash = '', size, key] = piece.split(':')
    return { cid, hash, ...(size && { size: Number(size) }), ...(key && { key }) }
  })
}

/** A part of a listing's text would keep the whole text in memory. */
const copyOf = (text: string): string => Buffer.from(text).toString()

/** A device keeps one of these for each file. A literal gives them all one compact shape. */
function storedFile({ pieces, hash, size, mtimeMs, executable, isPrivate, isLink }: FileEntry): StoredFile {
  const file: StoredFile = { kind: 'file', ref: copyOf(refOf(pieces)), hash: copyOf(hash), size, mtimeMs, executable }
  if (isPrivate) file.isPrivate = true
  if (isLink) file.isLink = true
  return file
}

const storedEntry = ([name, entry]: [string, Entry]): [string, StoredEntry] => [
  copyOf(name),
  entry.kind === 'file'
    ? storedFile(entry)
    : { kind: 'directory', ref: copyOf(entry.cid), ...(entry.isPrivate && { isPrivate: true }) },
]

export const noPut: Put = () => Promise.reject(new Error('a reader stores no blocks'))

export function readerOf(
  getting: (signal: AbortSignal, isLent?: boolean) => Get,
  keyring: () => Keyring,
  onLost?: (files: number) => void,
): Required<VersionReader> {
  const treeOf = (signal: AbortSignal): Tree => new Tree({ get: getting(signal), put: noPut }, keyring())
  return {
    list: async (ref, signal, sought) => (await treeOf(signal).list(ref, onLost, sought)).map(storedEntry),
    async listChanges(ref, signal, before) {
      const changes = await treeOf(signal).listChanges(ref, before)
      return { ...changes, entries: changes.entries.map(storedEntry) }
    },
    read: (file, signal, similar) => readPieces(getting(signal), keyring(), piecesOf(file), similar),
    readInto: (file, signal, target) => writePiecesTo(getting(signal, true), keyring(), piecesOf(file), target),
  }
}

/** Lists and restores versions from this node's own store, while the home cell cannot answer. */
import * as dagCbor from '@ipld/dag-cbor'
import { kairos } from '../../../../../protocols/shared/advice.ts'
import { CodedError, codeOf } from '../../../../../protocols/shared/errors.ts'
import { hasGuest, openAsNode, readVersion, roleOf, type Get, type Keyring, type Version } from '../format/index.ts'
import { versionsOf } from '../home/deltas.ts'
import { foldersOf, rootsOf } from '../home/records.ts'
import { MAX_HISTORY_ROWS } from '../home/schemas.ts'
import type { VersionReader } from '../sync/ports.ts'
import { readerOf } from './blocks.ts'
import { isCalled, type Folders } from './folders.ts'
import { beforeInvitation } from './since-invitation.ts'

const UNANSWERED = /^E_(NO_QUORUM|PEER_UNREACHABLE)$/
/** Stands for a delta that is not here, and ends the walk through its chain. */
const NO_DELTA = dagCbor.encode({ version: null, previous: null })

/** What a history or a restore reads of a folder. */
export interface StoredFolder {
  id: string
  name: string
  /** The newest version. */
  head: Version
  /** It matters only to a restore, which can name any version. */
  isGuest?: boolean
  get: Get
  reader: VersionReader
  /** Returns the versions up to a time in Unix milliseconds, newest first. */
  history(until?: number): Promise<{ version: string; at: number }[]>
}

/** Asks the home cell. If that has no quorum or cannot be reached, it answers from the store and marks the answer. */
export async function orFromStore<T extends object>(
  folders: Folders,
  name: string,
  ask: () => Promise<T>,
  answer: (folder: StoredFolder) => Promise<T>,
): Promise<T & { stale?: true }> {
  try {
    return await ask()
  } catch (error) {
    const folder = UNANSWERED.test(codeOf(error)) ? await findStored(folders, name) : undefined
    if (folder === undefined) throw error
    return { ...(await answer(folder)), stale: true }
  }
}

async function findStored(folders: Folders, name: string): Promise<StoredFolder | undefined> {
  const { cellState, membership } = folders.device.node
  const agreed = cellState === undefined ? [] : foldersOf(cellState.tree, membership.self.peerId)
  const joined = folders.local(name)
  if (joined !== undefined) {
    const { id } = joined.record
    // The node may have heard of a head whose blocks it never got.
    const heads = [agreed.find((one) => one.id === id)?.version, joined.status().version, joined.lastSeen()]
    const found = await openStored(folders, id, heads)
    return found && { ...found, name: joined.record.name }
  }
  const opened = await Promise.all(agreed.map(({ id, version }) => openStored(folders, id, [version])))
  const called = opened.filter((one) => one !== undefined && isCalled(one, name))
  return called.length === 1 ? called[0] : undefined
}

/** @returns undefined if none of these versions can be opened here */
async function openStored(
  folders: Folders,
  id: string,
  heads: readonly (string | undefined)[],
): Promise<StoredFolder | undefined> {
  const { content, privateKey, cellState } = folders.device.node
  const get: Get = async (cid) => (await content.stored(cid)) ?? Promise.reject(notHere())
  const open = async (cid: string): Promise<[Version, Keyring]> => {
    const version = await readVersion(get, cid, id)
    return [version, await openAsNode(get, version.access, privateKey)]
  }
  const tried = await Promise.allSettled(heads.filter((cid) => cid !== undefined).map(open))
  const opened = tried.find((one) => one.status === 'fulfilled')
  if (opened === undefined) return undefined
  const [head, keyring] = opened.value
  const self = privateKey.publicKey.toString()
  const isGuest = roleOf(head.access, self) === 'reader' || hasGuest(head.access, self)
  async function history(until = Number.MAX_SAFE_INTEGER) {
    const roots = cellState === undefined ? [] : rootsOf(cellState.tree, id)
    const getDelta: Get = async (cid) => (await content.stored(cid)) ?? NO_DELTA
    const rows: { version: string; at: number }[] = []
    // Each walk ends where the versions stop being consecutive.
    for (let before = -1; before < rows.length && rows.length < MAX_HISTORY_ROWS;) {
      before = rows.length
      for await (const row of versionsOf(roots, Math.min(until, (rows.at(-1)?.at ?? Infinity) - 1), getDelta))
        if (rows.push(row) === MAX_HISTORY_ROWS) break
    }
    const isEarlier = beforeInvitation(get, head, self)
    for (const [index, { version }] of isGuest ? rows.entries() : []) if (await isEarlier(version)) rows.length = index
    const isMissing = head.at <= until && !rows.some(({ version }) => version === head.cid)
    return isMissing && rows.length < MAX_HISTORY_ROWS
      ? [...rows, { version: head.cid, at: head.at }].sort((a, b) => b.at - a.at)
      : rows
  }
  return {
    id,
    name: keyring.name,
    head,
    isGuest,
    get,
    reader: readerOf(
      () => get,
      () => keyring,
    ),
    history,
  }
}

function notHere(): CodedError {
  return new CodedError('E_NO_QUORUM', 'this node does not have the content, and the home cell does not answer', {
    hint: `try again when ${kairos('status')} shows that the home cell can be reached and has a quorum`,
  })
}

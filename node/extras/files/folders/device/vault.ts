/** One folder as a listed node sees it: the verified head, the opened keyring, and commits to the home cell. */
import type { CID } from 'multiformats/cid'
import { kairos } from '../../../../../protocols/shared/advice.ts'
import { CodedError, codeOf } from '../../../../../protocols/shared/errors.ts'
import { Semaphore } from '../../../../../protocols/shared/semaphore.ts'
import type { NodeContext } from '../../../../base/host/node-context.ts'
import { namesOf } from '../../../../mesh/cell/index.ts'
import type { Lease } from '../../../../files/content/index.ts'
import {
  hasGuest,
  openAsNode,
  readVersion,
  Tree,
  writePieces,
  writeVersion,
  type Blocks,
  type CutContent,
  type Get,
  type Keyring,
  type TreeChange,
  type Version,
} from '../format/index.ts'
import { roomOf } from '../home/room.ts'
import { MAX_HISTORY_ROWS } from '../home/schemas.ts'
import type { FolderAddress, FolderHome, HomeHead } from '../home/types.ts'
import {
  StaleContent,
  type Ahead,
  type Change,
  type Room,
  type StoredFile,
  type Version as SyncVersion,
  type VersionReader,
  type VersionStore,
} from '../sync/ports.ts'
import { getFrom, piecesOf, putUnder, readerOf, refOf } from './blocks.ts'
import { SendAhead } from './send-ahead.ts'
import { beforeInvitation } from './since-invitation.ts'
import { HomeCopies } from './stored-copies.ts'
import { hostBlocks } from './host-search.ts'

export interface Device {
  node: NodeContext
  home: FolderHome
}

export interface Opened {
  version: Version
  keyring: Keyring
}

/** Most readers of the history need only its newest versions. */
const FIRST_PAGE_ROWS = 16

type BeforeSend = (id: string) => Promise<void>
type Draft = Pick<Version, 'access' | 'tree'>

/** Signs what `draft` builds and offers it to the home cell. It returns undefined if another device committed first. */
export async function commitVersion(
  { node, home }: Device,
  place: { cell: string; parent?: Version; get: Get; hosts?: string[]; beforeSend?: BeforeSend | undefined },
  draft: (blocks: Blocks) => Promise<Draft>,
  signal: AbortSignal,
): Promise<Version | undefined> {
  const { cell, parent, get, hosts } = place
  const lease = node.content.local.hold()
  const put = putUnder(node, lease, cell)
  try {
    const { access, tree } = await draft({ get, put })
    const head = { access, tree, counters: parent?.counters ?? {}, at: node.clock.now() }
    const version = await writeVersion(put, node.privateKey, head)
    await place.beforeSend?.(version.cid)
    const offer = { base: parent?.cid ?? null, version: version.cid, hosts }
    return (await home.commit({ id: version.id, cell }, offer, signal)) ? version : undefined
  } finally {
    lease.release()
  }
}

/** The loop shows only the message of an error as the reason for a failure, so the hint joins the message. */
function withRemedy(error: unknown): never {
  if (!(error instanceof CodedError) || error.hint === undefined) throw error
  throw new CodedError(error.code, `${error.message}; ${error.hint}`, { cause: error })
}

export class Vault implements VersionStore {
  readonly address: FolderAddress
  readonly list: VersionReader['list']
  readonly listChanges: Required<VersionReader>['listChanges']
  readonly read: VersionReader['read']
  readonly readInto: Required<VersionReader>['readInto']
  readonly copies: HomeCopies
  /** The newest version that this node has verified. */
  opened: Opened | undefined
  readonly #device: Device
  readonly #accept: (version: Version) => Promise<void>
  /** The loop and the verbs share the vault, and an older answer must not replace a newer one. */
  readonly #opening = new Semaphore(1)
  readonly #ahead: SendAhead
  #source: string[] = []
  #head: HomeHead | undefined
  /** The keyring of the head that the loop has got last. A verb may have opened a newer one since. */
  #followed: Keyring | undefined
  /** Keeps written pieces from gc until their commit. */
  #written: { lease: Lease; identities: number } | undefined

  /** @param accept - sees each new head before it is used, and may refuse it */
  constructor(
    device: Device,
    { id, cell }: FolderAddress,
    accept: (version: Version) => Promise<void> = async () => {},
  ) {
    this.address = { id, cell }
    this.#device = device
    this.#accept = accept
    this.copies = new HomeCopies(device, this)
    const reader = readerOf(
      (signal, isLent) => this.get(signal, isLent),
      () => this.opened!.keyring,
    )
    this.list = reader.list
    this.listChanges = readerOf(
      (signal) => this.get(signal),
      () => this.#followed ?? this.opened!.keyring,
    ).listChanges
    this.read = reader.read
    this.readInto = reader.readInto
    this.#ahead = new SendAhead(device.node, this.address)
  }

  /** The home cell's last answer. */
  get answered(): HomeHead | undefined {
    return this.#head
  }

  get(signal: AbortSignal, isLent?: boolean): Get {
    const get = getFrom(this.#device.node, this.#source, signal, isLent)
    if (this.#head?.restoredAt === undefined) return get
    return Object.assign((cid: CID) => get(cid).catch(this.#explainLoss), { release: get.release })
  }

  /** Whether this node sees only the versions since its invitation. */
  get isGuest(): boolean {
    return this.#head?.isGuest === true || this.#hasGuestKeys
  }

  get #hasGuestKeys(): boolean {
    return hasGuest(this.opened?.version.access ?? {}, this.#device.node.membership.self.peerId)
  }

  /** Whether the home cell was restored at some time, and so may be behind the folder's hosts. */
  get mayBeBehindHosts(): boolean {
    return this.#head?.restoredAt !== undefined && this.#head.hosts.length > 0
  }

  readonly #explainLoss = (error: unknown): never => {
    if (codeOf(error) !== 'E_CONTENT_NOT_FOUND' || this.#head?.restoredAt === undefined) throw error
    const { id, cell } = this.address
    throw new CodedError(
      'E_CONTENT_NOT_FOUND',
      `the restored cell ${cell} lacks stored content of this folder. The content comes back when a host or a node that has it connects. If no node has it, the stored versions are gone, but your files are untouched. In that case, run ${kairos(`folder rm ${id.slice(0, 12)} --everywhere`, '"')} and ${kairos('folder add', '"')} on the device with the newest files, and share the new folder with the other devices`,
      { cause: error },
    )
  }

  #syncVersionOf({ cid, tree, counters, at, writer }: Version): SyncVersion {
    return { id: cid, root: tree, counters, at, isOwn: writer === this.#device.node.membership.self.peerId }
  }

  /** Asks the home cell for the head, verifies it, and opens its keyring. */
  open(signal: AbortSignal): Promise<Opened> {
    return this.#opening.run(() => this.#open(signal), signal)
  }

  async #open(signal: AbortSignal): Promise<Opened> {
    const head = await this.#device.home.head(this.address, signal)
    if (head === null)
      throw new CodedError('E_FOLDER_UNKNOWN', `the cell ${this.address.cell} no longer has the folder`, {
        hint: `your files are untouched; run ${kairos('folder rm', '"')} and then ${kairos('folder add', '"')} to upload them again`,
      })
    this.#source = [head.peerId]
    this.#head = head
    if (this.opened?.version.cid === head.version) return this.opened
    // A restore may have cost the head, and the mesh would be searched long for it.
    const get =
      head.restoredAt === undefined ? this.get(signal) : hostBlocks(this.#device.node, [this.address.cell], signal)
    return this.#adopt(await readVersion(get, head.version, this.address.id).catch(this.#explainLoss), signal)
  }

  async head(signal: AbortSignal): Promise<SyncVersion> {
    const { version, keyring } = await this.open(signal).catch(withRemedy)
    this.#followed = keyring
    const syncsLinks = keyring.syncsLinks === true
    const [{ cellState, membership }, restoredAt] = [this.#device.node, this.#head?.restoredAt]
    const isRestoredHere =
      restoredAt !== undefined && cellState !== undefined && membership.self.cell === this.address.cell
    const writers = version.access.members.flatMap(({ peerId, role }) => (role === 'reader' ? [] : peerId))
    const sharing = { list: version.access.hashes.at(-1)!, writers, isDirect: keyring.isDirect }
    return { ...this.#syncVersionOf(version), restoredAt, isRestoredHere, syncsLinks, sharing }
  }

  async *history(signal: AbortSignal): AsyncGenerator<string> {
    let last: { version: string; at: number } | undefined
    // The home cell ends the history at the invitation, unless it takes this node for one of the owner's own.
    const isEarlier =
      this.#hasGuestKeys && this.#head?.isGuest !== true
        ? beforeInvitation(this.get(signal), this.opened!.version, this.#device.node.membership.self.peerId)
        : undefined
    for (let limit = FIRST_PAGE_ROWS; ; limit = MAX_HISTORY_ROWS) {
      const page = { limit, ...(last && { until: last.at }) }
      const rows = await this.#device.home
        .history(this.address, signal, page)
        .catch(this.#explainLoss)
        .catch(withRemedy)
      // A page begins with the versions that have the time of the last one.
      const from = rows.map(({ version }) => version).indexOf(last?.version ?? '') + 1
      if (last !== undefined && from === 0) return
      for (const { version } of rows.slice(from)) {
        if (await isEarlier?.(version)) return
        yield version
      }
      if (rows.length < limit || from === rows.length) return
      last = rows.at(-1)
    }
  }

  async version(id: string, signal: AbortSignal): Promise<SyncVersion> {
    if (this.opened === undefined) await this.open(signal)
    return this.#syncVersionOf(await readVersion(this.get(signal), id, this.address.id))
  }

  async room(): Promise<Room> {
    const { node } = this.#device
    const { peerId = '', freeBytes = Infinity } = this.#head ?? {}
    const home = { freeBytes, node: peerId === node.membership.self.peerId ? 'this node' : namesOf(node)(peerId) }
    return { own: { freeBytes: await roomOf(node), node: 'this node' }, home }
  }

  sentBytes(): number | undefined {
    const { content, membership } = this.#device.node
    return this.#head?.peerId === membership.self.peerId ? undefined : content.servedBytes
  }

  async write(content: CutContent, size: number, previous: StoredFile | undefined, ahead?: Ahead): Promise<string> {
    const { node } = this.#device
    const { keyring } = this.opened!
    const followed = this.#followed ?? keyring
    // A file that fails must free its own blocks at once, and must not expose those of other files to gc.
    const own = node.content.local.hold()
    const cids: CID[] = []
    const send = ahead && this.#head && this.#ahead.senderFor(size, this.#head, ahead)
    const put: Blocks['put'] = (cid, bytes) => {
      cids.push(cid)
      send?.(cid, bytes)
      return putUnder(node, own, this.address.cell)(cid, bytes)
    }
    try {
      const reusable = previous && piecesOf(previous).filter(({ cid }) => !this.copies.isLost(cid))
      const pieces = await writePieces(put, keyring, content, reusable, size).catch(withRemedy)
      // The reused pieces come from the head that the loop has followed.
      const lease = this.#notePreparedUnder(followed)
      for (const cid of cids) await lease.add(cid)
      return refOf(pieces)
    } finally {
      own.release()
    }
  }

  /** A slow file may have been prepared under an older keyring than those that ended before it. */
  #notePreparedUnder({ identities }: Keyring): Lease {
    const written = (this.#written ??= { lease: this.#device.node.content.local.hold(), identities: Infinity })
    written.identities = Math.min(written.identities, identities.length)
    return written.lease
  }

  async commit(
    parent: SyncVersion,
    changes: Change[],
    beforeSend: BeforeSend,
    signal: AbortSignal,
  ): Promise<SyncVersion | undefined> {
    const opened = this.opened!
    // After a lost race the loop commits the same references again, and an invitation may have given their pieces keys.
    const lose = (): undefined => void this.#notePreparedUnder(this.#followed ?? opened.keyring)
    if (opened.version.cid !== parent.id) return lose()
    const stored = changes.map(({ path, entry }): TreeChange => ({
      path,
      entry: entry?.kind === 'file' ? { ...entry, pieces: piecesOf(entry) } : entry,
    }))
    const draft = async (blocks: Blocks) => {
      if (this.#written !== undefined && this.#written.identities !== opened.keyring.identities.length)
        throw new StaleContent('the folder has a new key, so the changes are encrypted again')
      return { access: opened.version.access, tree: await new Tree(blocks, opened.keyring).change(parent.root, stored) }
    }
    const prepare: BeforeSend = (id) => beforeSend(id).then(() => this.#ahead.finish(id))
    const version = await this.amend(opened.version, draft, signal, prepare).catch((error: unknown) => {
      this.release()
      return withRemedy(error)
    })
    if (version === undefined) return lose()
    this.release()
    this.#ahead.committed()
    return this.#syncVersionOf(version)
  }

  /** Commits a successor of `parent`, or returns undefined if another device committed first. */
  async amend(
    parent: Version,
    draft: Parameters<typeof commitVersion>[2],
    signal: AbortSignal,
    beforeSend?: BeforeSend,
  ): Promise<Version | undefined> {
    const place = { cell: this.address.cell, parent, get: this.get(signal), beforeSend }
    const version = await commitVersion(this.#device, place, draft, signal)
    if (version === undefined) return undefined
    await this.#opening.run(async () => this.opened?.version.cid === parent.cid && this.#adopt(version, signal), signal)
    return version
  }

  /** Lets gc take the pieces that were written but not committed. */
  release(): void {
    this.#written?.lease.release()
    this.#written = undefined
  }

  async #adopt(version: Version, signal: AbortSignal): Promise<Opened> {
    await this.#accept(version)
    const keyring =
      this.opened?.version.access.cid === version.access.cid
        ? this.opened.keyring
        : await openAsNode(this.get(signal), version.access, this.#device.node.privateKey)
    return (this.opened = { version, keyring })
  }
}

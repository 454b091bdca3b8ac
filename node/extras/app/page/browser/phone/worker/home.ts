/** The phone's home cell: the calls, the blocks and the verified heads of its folders. */
import type { PeerId } from '@libp2p/interface'
import type { CID } from 'multiformats/cid'
import { sha256 } from 'multiformats/hashes/sha2'
import { BLOCKS_PROTOCOL, BlocksClient, createBlocksHandler } from '../../../../../../../protocols/blocks/index.ts'
import { CodedError } from '../../../../../../../protocols/shared/errors.ts'
import { KeyedLock } from '../../../../../../../protocols/shared/keyed-lock.ts'
import { openStream } from '../../../../../../../protocols/shared/open-stream.ts'
import { memberId } from '../../../../../../../protocols/shared/peer-id.ts'
import { peerOf } from '../../../../../../../protocols/shared/peer-of-key.ts'
import { Semaphore } from '../../../../../../../protocols/shared/semaphore.ts'
import type { NodeContext } from '../../../../../../base/host/node-context.ts'
import { openAsNode, roleOf, type Keyring } from '../../../../../files/folders/format/access.ts'
import { Tree } from '../../../../../files/folders/format/tree.ts'
import type { Blocks, Get } from '../../../../../files/folders/format/unixfs.ts'
import { readVersion, writeVersion, type Version } from '../../../../../files/folders/format/version.ts'
import { createClient } from '../../../../../files/folders/home/client.ts'
import type { LightNode } from '../../light/node.ts'
import type { PhoneFolder } from '../messages.ts'
import { Records } from '../records.ts'

/** A phone gets no word when a connection dies, so it drops one on which wanted blocks do not arrive. */
const SILENT_MS = 45_000

export const folderRecords = new Records<PhoneFolder>('folder')

export interface Opened {
  version: Version
  keyring: Keyring
  /** The full node that has named this version. */
  peer: PeerId
  freeBytes: number
}

/** The blocks that the home cell may fetch during a commit. */
export interface Offer {
  sizeOf(cid: CID): number | undefined
  get(cid: CID): Uint8Array | undefined
}

const matches = async (cid: CID, bytes: Uint8Array): Promise<boolean> =>
  Buffer.compare((await sha256.digest(bytes)).bytes, cid.multihash.bytes) === 0

export class Home {
  readonly #node: LightNode
  readonly #cell: string
  readonly #hostKey: Uint8Array
  readonly #calls: ReturnType<typeof createClient>
  readonly #blocks: BlocksClient
  readonly #opened = new Map<string, Opened>()
  /** An older answer must not replace a newer one. */
  readonly #opening = new Semaphore(1)
  /** The protocol forbids wanting a block twice at once. */
  readonly #wants = new KeyedLock()
  #offer: Offer | undefined

  /** @param host - the address of the node that serves the page, through which the other nodes are reached */
  constructor(node: LightNode, host: string) {
    const { network, membership } = node.parts
    const { libp2p } = network
    const connect = async (peerId: string, signal: AbortSignal): Promise<string> =>
      network.connect(host.endsWith(peerId) ? host : `${host}/p2p-circuit/p2p/${peerId}`, signal)
    const operators = () => [{ cell: this.#cell, members: this.#fullNodes() }]
    const context = {
      membership,
      network: { libp2p, connect, status: (peerId: string) => network.status(peerId) },
      get chain() {
        return { state: { operators: operators() } }
      },
    }
    this.#node = node
    this.#hostKey = memberId(host.split('/').at(-1)!).publicKey!.raw
    this.#cell = membership.self.cell
    this.#calls = createClient(context as unknown as NodeContext, undefined)
    this.#blocks = new BlocksClient({
      async openStream(peer, signal) {
        if (libp2p.getConnections(peer).length === 0) await connect(peer.toString(), signal)
        return openStream(libp2p, peer, BLOCKS_PROTOCOL, { signal })
      },
      matches,
      judge: () => undefined,
    })
  }

  /** Serves the blocks of commits, and drops dead connections, until the signal aborts. */
  async start(signal: AbortSignal): Promise<void> {
    const { libp2p } = this.#node.parts.network
    const refuse = (): never => {
      throw new CodedError('E_BLOCKS_STRANGER', 'a phone stores no blocks')
    }
    const handler = createBlocksHandler({
      libp2p,
      source: { sizeOf: async (cid) => this.#offer?.sizeOf(cid), get: async (cid) => this.#offer?.get(cid) },
      sink: { matches, put: refuse },
      mayPush: () => false,
      lease: refuse,
      refused: () => undefined,
      judge: () => undefined,
      log: libp2p.logger.forComponent('kairos:blocks'),
    })
    await handler.start()
    const timer = setInterval(() => this.hangUp((peer) => this.#blocks.silentMs(peer) > SILENT_MS), SILENT_MS / 9)
    signal.addEventListener('abort', () => {
      clearInterval(timer)
      this.#blocks.stop()
    })
  }

  /** The full node that serves the page. */
  get host(): PeerId {
    return peerOf(this.#hostKey)
  }

  hangUp(isDead: (peer: PeerId) => boolean): void {
    for (const connection of this.#node.parts.network.libp2p.getConnections())
      if (isDead(connection.remotePeer)) connection.abort(new CodedError('E_STREAM_CLOSED', 'the connection is dead'))
  }

  /** Returns the ids of the folders that are shared with this phone. */
  async list(signal: AbortSignal): Promise<string[]> {
    return (await this.#calls.list(this.#cell, signal)).map(({ id }) => id)
  }

  /** Resolves when the folder has another head than the one that was opened last. */
  watch(id: string, signal: AbortSignal): Promise<void> {
    return this.#calls.watch({ id, cell: this.#cell }, this.#opened.get(id)?.version.cid ?? null, signal)
  }

  last(id: string): Opened | undefined {
    return this.#opened.get(id)
  }

  /** Asks the home cell for the head, verifies it, and opens its keyring. */
  open(id: string, signal: AbortSignal): Promise<Opened> {
    return this.#opening.run(() => this.#open(id, signal), signal)
  }

  getter({ peer }: Pick<Opened, 'peer'>, signal: AbortSignal): Get {
    const options = { take: async () => undefined, signal }
    const ask = (asked: PeerId, cid: CID) =>
      this.#wants.run(cid.toString(), signal, () => this.#blocks.want(asked, cid, options))
    return async (cid) => {
      let bytes = await ask(peer, cid)
      // A large cell keeps each block on only some of its nodes.
      for (const other of bytes === undefined ? this.#fullNodes().map(peerOf) : [])
        if (!other.equals(peer)) bytes ??= await ask(other, cid).catch(() => undefined)
      signal.throwIfAborted()
      if (bytes !== undefined) return bytes
      throw new CodedError('E_CONTENT_NOT_FOUND', `no node of the home cell has sent the block ${cid}`)
    }
  }

  lister(opened: Opened, signal: AbortSignal): Tree['list'] {
    const tree = new Tree({ get: this.getter(opened, signal), put: async () => undefined }, opened.keyring)
    return (directory) => tree.list(directory)
  }

  /**
   * Signs the tree that `draft` builds, and offers it to the home cell.
   *
   * @returns false if another device has committed first
   */
  async commit(parent: Opened, pieces: Offer, draft: (blocks: Blocks) => Promise<string>, signal: AbortSignal) {
    const made = new Map<string, Uint8Array>()
    const put: Blocks['put'] = async (cid, bytes) => void made.set(cid.toString(), bytes)
    const tree = await draft({ get: this.getter(parent, signal), put })
    const version = await writeVersion(put, this.#node.parts.key, { ...parent.version, tree, at: Date.now() })
    this.#offer = {
      sizeOf: (cid) => made.get(cid.toString())?.length ?? pieces.sizeOf(cid),
      get: (cid) => made.get(cid.toString()) ?? pieces.get(cid),
    }
    const commit = { base: parent.version.cid, version: version.cid }
    return this.#calls.commit({ id: version.id, cell: this.#cell }, commit, signal).finally(() => {
      this.#offer = undefined
    })
  }

  /** Returns the keys of the cell's full nodes. Until an epoch has been verified, the phone knows only the host. */
  #fullNodes(): Uint8Array[] {
    const listed = this.#node.parts.mesh?.operators.find(({ cell }) => cell === this.#cell)?.members ?? []
    return [this.#hostKey, ...listed.filter((key) => Buffer.compare(key, this.#hostKey) !== 0)]
  }

  async #open(id: string, signal: AbortSignal): Promise<Opened> {
    const head = await this.#calls.head({ id, cell: this.#cell }, signal)
    if (head === null) throw new CodedError('E_FOLDER_UNKNOWN', 'the home cell no longer has the folder')
    const source = { peer: memberId(head.peerId), freeBytes: head.freeBytes }
    const [known, get] = [this.#opened.get(id), this.getter(source, signal)]
    const version = known?.version.cid === head.version ? known.version : await readVersion(get, head.version, id)
    const { access } = version
    if ((await folderRecords.get(id))?.lists.some((hash, index) => access.hashes[index] !== hash))
      throw new CodedError('E_FOLDER_INVALID', `the cell ${this.#cell} offers an older or forked access list`, {
        hint: 'if the cell was restored from a backup, disconnect this phone and invite it again',
      })
    const { key, membership } = this.#node.parts
    const keyring = known?.version.access.cid === access.cid ? known.keyring : await openAsNode(get, access, key)
    const canWrite = roleOf(access, membership.self.peerId) !== 'reader'
    const record = { id, name: keyring.name, canWrite, version: version.cid, lists: access.hashes, isWithdrawn: false }
    // A full phone must still be able to browse, but it must not forget an access list.
    await folderRecords.set(id, record).catch((error: unknown) => {
      if (known?.version.access.cid !== access.cid) throw error
    })
    const opened = { version, keyring, ...source }
    this.#opened.set(id, opened)
    return opened
  }
}

/** Has the full nodes of the home cell hash their copies of a folder. What this device has cached proves nothing. */
import { CID } from 'multiformats/cid'
import { code as RAW } from 'multiformats/codecs/raw'
import { backoffMs } from '../../../../../protocols/shared/backoff.ts'
import { sleep } from '../../../../../protocols/shared/pause.ts'
import { checkStored } from '../../../../files/pins/index.ts'
import { leavesOf, readVersion, Tree, type Get } from '../format/index.ts'
import type { CopyState, Damage, Located, StoredCopies, StoredFile, SurveyDepth } from '../sync/ports.ts'
import { noPut, piecesOf } from './blocks.ts'
import type { Device, Vault } from './vault.ts'

const PIECES_AT_ONCE = 32
/** A holder pins a commit a moment after it has taken it. The pauses add up to three seconds. */
const PIN_WAITS = 6
const TRUSTED_MS = 10_000
const MAX_FAULTS = 10_000

/** With the raw codec, the check does not go on to the blocks below. */
const alone = (cid: CID | string): string => String(CID.createV1(RAW, CID.parse(String(cid)).multihash))
const cidsOf = (file: StoredFile): string[] => piecesOf(file).map(({ cid }) => cid)

export class HomeCopies implements StoredCopies {
  readonly #device: Device
  readonly #vault: Vault
  /** The pieces and listings of the newest version that no node could read, and when that was found. */
  #lost = new Map<string, number>()
  #surveyed: string | undefined
  /** A block that failed, by the reference of its file. It is checked first, so that the rest need not be hashed again. */
  readonly #faults = new Map<string, string>()

  constructor(device: Device, vault: Vault) {
    this.#device = device
    this.#vault = vault
  }

  isLost(cid: string): boolean {
    return this.#lost.has(cid)
  }

  async keptMs(signal: AbortSignal): Promise<number> {
    const { history } = await this.#device.home.copies(this.#vault.address, signal)
    return Math.min(history.keepMs, history.thinAfterMs)
  }

  async check(version: string, places: readonly Located[], signal: AbortSignal): Promise<CopyState[]> {
    const ways = await this.#waysTo(version, places, signal)
    const rootsOf = (at: number): string[] => [...ways[at]!, ...cidsOf(places[at]!.file)]
    if (!places.some(({ file }) => this.#faults.has(file.ref))) {
      const roots = [...new Set(places.flatMap((_, at) => rootsOf(at)))]
      let found = await this.#hash(roots, signal)
      for (let wait = 0; found.state === 'unconfirmed' && wait < PIN_WAITS; wait++)
        found = await sleep(backoffMs(wait, 50, 2000), signal).then(() => this.#hash(roots, signal))
      if (found.state === 'readable') return places.map(() => 'readable')
    }
    const states: CopyState[] = []
    for (const [at, { file }] of places.entries()) states.push(await this.#checkOne(file, ways[at]!, signal))
    return states
  }

  async survey(depth: SurveyDepth, files: () => Iterable<StoredFile>, signal: AbortSignal): Promise<Damage> {
    const { answered: head, address } = this.#vault
    const suspects = new Set(head?.damaged)
    if (head !== undefined && depth !== 'one node')
      for (const cid of await this.#device.home.damageElsewhere(address, head, signal)) suspects.add(cid)
    if (head !== undefined && depth === 'every block')
      for (const cid of await this.#scrub(head.version, files, signal)) suspects.add(cid)
    const damage = { refs: new Set<string>(), hasLostListing: false }
    if (suspects.size === 0 && this.#lost.size === 0) return damage
    const [refsOf, lost] = [new Map<string, string[]>(), new Map<string, number>()]
    for (const file of files())
      for (const cid of cidsOf(file))
        if (suspects.has(cid) || this.#lost.has(cid)) refsOf.set(cid, [...(refsOf.get(cid) ?? []), file.ref])
    for (const cid of this.#lost.keys()) if (refsOf.has(cid) || this.#surveyed === head?.version) suspects.add(cid)
    for (const cid of suspects) {
      const [foundMs, refs] = [this.#lost.get(cid) ?? -Infinity, refsOf.get(cid)]
      const isKnown = depth === 'one node' && performance.now() - foundMs < TRUSTED_MS
      if (!isKnown && (await this.#hash([refs ? cid : alone(cid)], signal)).state !== 'unreadable') continue
      lost.set(cid, isKnown ? foundMs : performance.now())
      for (const ref of refs ?? []) damage.refs.add(ref)
      damage.hasLostListing ||= refs === undefined
    }
    ;[this.#lost, this.#surveyed] = [lost, head?.version]
    return damage
  }

  #hash(roots: readonly string[], signal: AbortSignal): ReturnType<typeof checkStored> {
    return checkStored(this.#device.node, { cell: this.#vault.address.cell, roots }, signal)
  }

  async #checkOne(file: StoredFile, way: string[], signal: AbortSignal): Promise<CopyState> {
    const fault = this.#faults.get(file.ref)
    const first = await this.#hash(fault === undefined ? way : [...way, fault], signal)
    if (first.state !== 'readable') return first.state
    this.#faults.delete(file.ref)
    const found = await this.#hash(cidsOf(file), signal)
    if (found.state === 'unreadable' && this.#faults.size < MAX_FAULTS) this.#faults.set(file.ref, alone(found.block))
    return found.state
  }

  /** Returns for each file the other blocks that a restore reads: the head, the keys and the listings above it. */
  async #waysTo(version: string, places: readonly Located[], signal: AbortSignal): Promise<string[][]> {
    const fetch = this.#vault.get(signal)
    async function blocksOf(read: (get: Get) => Promise<unknown>): Promise<string[]> {
      const blocks = new Set<string>()
      await read((cid) => (blocks.add(alone(cid)), fetch(cid)))
      return [...blocks]
    }
    const { keyring } = this.#vault.opened!
    const top = await blocksOf(async (get) => {
      const { access } = await readVersion(get, version, this.#vault.address.id)
      await leavesOf(get, access.keyring).then((leaves) => Promise.all(leaves.map((leaf) => get(leaf))))
    })
    const listings = new Map<string, string[]>()
    for (const ref of new Set(places.flatMap(({ directories }) => directories)))
      listings.set(ref, await blocksOf((get) => new Tree({ get, put: noPut }, keyring).list(ref)))
    return places.map(({ directories }) => [...top, ...directories.flatMap((ref) => listings.get(ref)!)])
  }

  /** Has every block of a version hashed. @returns the pieces that may be lost, or else the block that is */
  async #scrub(version: string, files: () => Iterable<StoredFile>, signal: AbortSignal): Promise<string[]> {
    const whole = await this.#hash([version], signal)
    if (whole.state === 'readable') return []
    const [pieces, suspects] = [[...new Set(Array.from(files(), cidsOf).flat())], [] as string[]]
    for (let at = 0; at < pieces.length; at += PIECES_AT_ONCE) {
      const some = pieces.slice(at, at + PIECES_AT_ONCE)
      if ((await this.#hash(some, signal)).state !== 'readable') suspects.push(...some)
    }
    return suspects.length === 0 && whole.state === 'unreadable' ? [whole.block] : suspects
  }
}

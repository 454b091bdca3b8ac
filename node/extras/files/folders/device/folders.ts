/** The folders of this device, and the ways to add, find and remove one. */
import { basename } from 'node:path'
import { elsewhere, joinAdvice, kairos, quoted, suggest, type Advice } from '../../../../../protocols/shared/advice.ts'
import { CodedError, codeOf, messageOf } from '../../../../../protocols/shared/errors.ts'
import { Semaphore } from '../../../../../protocols/shared/semaphore.ts'
import type { ParamsOf } from '../../../../base/http/route.ts'
import { namesOf } from '../../../../mesh/cell/index.ts'
import { hasLeftMesh } from '../../../../mesh/membership/index.ts'
import { hosting } from '../../hosting/index.ts'
import {
  formatIdentity,
  identityOf,
  openAsNode,
  readVersion,
  signingKeyOf,
  Tree,
  writeAccess,
  type Blocks,
} from '../format/index.ts'
import { adviceOnOrphan, adviseOnOwners, orphansOf } from '../home/restored.ts'
import type { FolderAddress } from '../home/types.ts'
import { closeFolder, markFolder, unmarkFolder } from '../sync/marker.ts'
import { getFrom } from './blocks.ts'
import { hostBlocks } from './host-search.ts'
import { Joined, readRecords, type FolderRecord } from './joined.ts'
import { moveFolder } from './move.ts'
import { Neighbourhood } from './neighbourhood.ts'
import { findNewHome } from './new-home.ts'
import { overlaps, usableDirectory } from './paths.ts'
import type { joinFolder } from './routes.ts'
import { selectionOf } from './selection.ts'
import { spaceWarnings, type Place } from './space.ts'
import { commitVersion, Vault, type Device } from './vault.ts'

const NAME = /^[\p{L}\p{N}][\p{L}\p{N}\p{M}._-]{0,63}$/u
const MIN_ID_CHARS = 8

export interface FoundFolder {
  name: string
  id: string
  vault: Vault
  /** The cell lacks the blocks of the head, so the id stands for the name. */
  isUnreadable?: true
}

export const isIdOf = ({ id }: { id: string }, given: string): boolean =>
  given.length >= MIN_ID_CHARS && id.startsWith(given)

/** Whoever makes a folder chooses its name, so a name must not pass for the whole id of another folder. */
/** Case does not matter, because the folder of the directory Photos is called photos. */
export const isCalled = (folder: { name: string; id: string }, given: string): boolean =>
  isIdOf(folder, given) || (folder.name.toLowerCase() === given.toLowerCase() && !/^[0-9a-f]{64}$/.test(given))

/** Any cell can share a folder of any name with this node, and joining it would hand that cell the directory's files. */
function refuseGuess({ id, vault }: FoundFolder, given: string, silent: readonly string[]): void {
  if (silent.length === 0 || isIdOf({ id }, given)) return
  const { cell } = vault.address
  throw new CodedError(
    'E_FOLDER_UNKNOWN',
    `the cell ${cell} has a folder "${given}", but the cell ${silent[0]} did not answer and may have one too`,
    { hint: `if you mean the folder of ${cell}, add --cell ${cell}` },
  )
}

/** A folder that was moved later has more access lists. One that was never moved ranks lowest. */
const rankAsHome = ({ opened, address }: Vault): number =>
  opened?.keyring.home === address.cell ? opened.version.access.hashes.length : 0

function nameFor(directory: string, given: string | undefined): string {
  const words = basename(directory).toLowerCase()
  const name = given ?? words.replace(/[^\p{L}\p{N}\p{M}._-]+/gu, '-').replace(/^[._-]+|-$/g, '')
  if (NAME.test(name) && name.length <= 64) return name
  throw new CodedError('E_INVALID_INPUT', `"${name}" cannot be the name of a folder`, {
    hint: 'give --name with up to 64 letters, digits, dots, hyphens and underscores',
  })
}

export class Folders {
  readonly device: Device
  readonly joined = new Set<Joined>()
  readonly neighbourhood: Neighbourhood
  readonly #changing = new Semaphore(1)

  constructor(device: Device) {
    this.device = device
    this.neighbourhood = new Neighbourhood(device.node, this.joined)
  }

  async start(): Promise<void> {
    this.neighbourhood.start()
    for (const record of await readRecords(this.device.node)) await this.#run(new Joined(this.device, record))
  }

  async stop(): Promise<void> {
    await Promise.all(Array.from(this.joined, (folder) => folder.stop()))
    await this.neighbourhood.stop()
  }

  local(name: string): Joined | undefined {
    return this.joined.values().find(({ record }) => isCalled(record, name))
  }

  require(name: string): Joined {
    const folder = this.local(name)
    if (folder !== undefined) return folder
    throw new CodedError('E_FOLDER_UNKNOWN', `this device syncs no folder "${name}"`, {
      hint: `${kairos('folder ls', '"')} lists its folders, and ${kairos('folder join', '"')} adds one that is shared with it`,
    })
  }

  /** Finds a folder that this device syncs, or one that is shared with it. */
  async find(name: string, signal: AbortSignal): Promise<FoundFolder> {
    const folder = this.local(name)
    if (folder === undefined) return this.#discover(name, undefined, signal)
    return { name: folder.record.name, id: folder.record.id, vault: folder.vault }
  }

  /** Lists the folders that are shared with this node, and that it does not sync. */
  async offers(everywhere: boolean, signal: AbortSignal) {
    const { cell } = this.device.node.membership.self
    const silent: string[] = []
    const found = await this.#sharedIn([cell, ...(everywhere ? this.#otherCells() : [])], silent, signal)
    const offers = found.filter(({ id, isUnreadable }) => isUnreadable !== true && this.local(id) === undefined)
    return { offers: offers.map(({ name, id, vault }) => ({ name, id, cell: vault.address.cell })), silent }
  }

  /** Returns the free space that each host allows. A light node cannot ask, and learns of a refusal from the status. */
  async allowances(hosts: readonly string[], signal: AbortSignal): Promise<Place[]> {
    const { node } = this.device
    if (hosts.length === 0 || node.membership.self.role !== 'full') return []
    const service = await node.load(hosting)
    const ask = async (host: string): Promise<Place> => {
      const { spaceBytes, usedBytes } = await service.allowance(host, signal)
      const remedy =
        suggest`Its operator can raise it with ${quoted(elsewhere('host allow', [node.membership.self.cell, '--space', 'SIZE'], { on: 'cells' }), '"')}.`
          .text
      return { name: `the allowance at ${host}`, freeBytes: spaceBytes - usedBytes, remedy }
    }
    return Promise.all(hosts.map(ask))
  }

  add(given: { directory: string; name?: string | undefined; with?: string[] | undefined }, signal: AbortSignal) {
    return this.#changing.run(async () => {
      const { node } = this.device
      const { cell, peerId } = node.membership.self
      const directory = await this.#vacant(given.directory, true)
      const name = nameFor(directory, given.name)
      this.#refuseTaken(name)
      if ((await this.#shared(cell, signal)).some((folder) => isCalled(folder, name)))
        throw new CodedError('E_FOLDER_EXISTS', `the cell already has a folder "${name}"`, {
          hint: `sync with it by ${kairos(`folder join ${name} DIRECTORY`, '"')}, or choose another --name`,
        })
      const hosts = [...new Set(given.with)]
      const allowances = await this.allowances(hosts, signal)
      const recovery = identityOf()
      const keyring = { name, identities: [identityOf()] }
      const draft = async (blocks: Blocks) => {
        const none = { lists: [], hashes: [], recovery: recovery.recipient }
        const owner = { peerId, role: 'owner' } as const
        const access = await writeAccess(blocks.put, await signingKeyOf(recovery), none, [owner], keyring)
        return { access, tree: await new Tree(blocks, keyring).change(undefined, []) }
      }
      const marker = await markFolder(directory)
      try {
        const version = await commitVersion(this.device, { cell, hosts, get: getFrom(node, [], signal) }, draft, signal)
        if (version === undefined) throw new CodedError('E_FOLDER_EXISTS', 'the cell already has this folder')
        const places = [...allowances, ...(await this.#homeStore({ id: version.id, cell }, signal))]
        const warnings = await spaceWarnings(directory, places, signal)
        await this.#begin({ id: version.id, cell, name, directory, marker, lists: version.access.hashes })
        return { name, id: version.id, directory, recoveryKey: formatIdentity(recovery), warnings }
      } catch (error) {
        await unmarkFolder(directory, marker)
        throw error
      }
    })
  }

  join(given: ParamsOf<typeof joinFolder>, signal: AbortSignal): Promise<Joined> {
    return this.#changing.run(async () => {
      const directory = await this.#vacant(given.directory, false)
      const found = await this.#discover(given.name, given.cell, signal)
      refuseGuess(found, given.name, found.silent)
      const { name, id, vault } = found
      this.#refuseTaken(id)
      const lists = (vault.opened ?? (await vault.open(signal))).version.access.hashes
      // Two operators may have chosen the same name.
      const ownName = this.local(name) === undefined && NAME.test(name) ? name : id.slice(0, 12)
      const only = await selectionOf({ directory, vault }, given.only ?? [], signal)
      const record = { ...vault.address, name: ownName, directory, lists, ...(only.length > 0 && { only }) }
      const marker = await markFolder(directory)
      await closeFolder(directory)
      return this.#begin({ ...record, marker })
    })
  }

  select(given: { name: string; only: string[] }, signal: AbortSignal) {
    return this.#changing.run(async () => {
      const folder = this.require(given.name)
      const { name, id, directory } = folder.record
      const only = await selectionOf({ directory, vault: folder.vault }, given.only, signal)
      await folder.select(only)
      return { name, id, only }
    })
  }

  /** Makes this node's cell the home of a folder, unless another owner has moved it already. */
  move(given: string, force: boolean, signal: AbortSignal) {
    return this.#changing.run(async () => {
      const folder = this.require(given)
      const { name, id } = folder.record
      const found = await findNewHome(this.device, folder, signal)
      const { warnings, ...home } = found
        ? { ...found, warnings: [] }
        : await moveFolder(this.device, folder, force, signal)
      await this.#rehome(folder, home)
      return { name, id, cell: home.cell, warnings }
    })
  }

  async followMoves(signal: AbortSignal): Promise<void> {
    const follow = async (folder: Joined): Promise<void> => {
      const home = await findNewHome(this.device, folder, signal)
      if (home === undefined) return
      await this.#changing.run(async () => this.joined.has(folder) && this.#rehome(folder, home), signal)
    }
    await Promise.all(Array.from(this.joined, follow))
  }

  async #rehome(folder: Joined, home: Pick<FolderRecord, 'cell' | 'lists'>): Promise<void> {
    await this.#run(await folder.movedTo(home))
    this.joined.delete(folder)
    this.device.node.log
      .forComponent('kairos:folders')
      .info('a folder has a new home', { id: folder.record.id, cell: home.cell })
  }

  remove(given: string, everywhere: boolean, signal: AbortSignal): Promise<{ name: string; id: string }> {
    return this.#changing.run(async () => {
      const { name, id } = everywhere ? await this.#removeAtHome(given, signal) : this.require(given).record
      const folder = this.local(id)
      await folder?.forget()
      if (folder !== undefined) this.joined.delete(folder)
      return { name, id }
    })
  }

  /** A failure gives no warning, because it must not cost the recovery key of the folder that was just made. */
  async #homeStore(address: FolderAddress, signal: AbortSignal): Promise<Place[]> {
    const { node, home } = this.device
    const head = await home.head(address, signal).catch(() => null)
    if (head === null) return []
    const isSelf = head.peerId === node.membership.self.peerId
    const name = isSelf ? "this node's store" : `the store of ${namesOf(node)(head.peerId)}`
    const remedy = `Raise content.quota_bytes${isSelf ? '' : ' there'} with ${kairos('config set', '"')}, or free room on its disk.`
    return [{ name, freeBytes: head.freeBytes, remedy }]
  }

  async #removeAtHome(name: string, signal: AbortSignal): Promise<{ name: string; id: string }> {
    const { node, home } = this.device
    const { id } = orphansOf(node).find((orphan) => isIdOf(orphan, name)) ?? {}
    if (id !== undefined) return home.remove({ id, cell: node.membership.self.cell }, signal).then(() => ({ name, id }))
    try {
      const found = await this.find(name, signal)
      await home.remove(found.vault.address, signal)
      return found
    } catch (cause) {
      const hint = adviseOnOwners(node, (id) => isIdOf({ id }, this.local(name)?.record.id ?? name))
      if (hint === undefined || !/^E_FOLDER_(UNKNOWN|DENIED)$/.test(codeOf(cause))) throw cause
      throw new CodedError(codeOf(cause), messageOf(cause), { hint, cause })
    }
  }

  async #begin(record: FolderRecord): Promise<Joined> {
    return this.#run(await Joined.create(this.device, record))
  }

  async #run(folder: Joined): Promise<Joined> {
    await folder.start(this.neighbourhood)
    this.joined.add(folder)
    return folder
  }

  #refuseTaken(name: string): void {
    const taken = this.local(name)?.record
    if (taken !== undefined)
      throw new CodedError('E_FOLDER_EXISTS', `this device already syncs "${taken.name}" in ${taken.directory}`, {
        hint: `to add a different folder, give it another --name; to move this one, run ${kairos(`folder rm ${taken.name}`, '"')} first`,
      })
  }

  async #vacant(given: string, mustExist: boolean): Promise<string> {
    const directory = await usableDirectory(this.device.node.paths, given, { mustExist })
    const other = this.joined.values().find(({ record }) => overlaps(record.directory, directory))?.record
    if (other === undefined) return directory
    throw new CodedError('E_FOLDER_PATH', `${given} overlaps the folder "${other.name}" in ${other.directory}`, {
      details: { kind: 'overlap' },
      hint:
        other.directory === directory
          ? `the directory is already a synced folder; if its key file is lost or empty now, run ${kairos(`folder key add ${other.name} --key-file FILE`, '"')}`
          : 'folders cannot contain each other; choose another directory',
    })
  }

  /** Opens the folders of a cell that list this node, because only their keyrings hold their names. */
  async #shared(cell: string, signal: AbortSignal): Promise<FoundFolder[]> {
    const { node } = this.device
    const open = async ({ id, version }: { id: string; version: string }): Promise<FoundFolder[]> => {
      const vault = new Vault(this.device, { id, cell })
      try {
        // This getter soon gives up on blocks that are lost, so such a folder does not hold up the others.
        const get = hostBlocks(node, [cell], signal)
        await openAsNode(get, (await readVersion(get, version, id)).access, node.privateKey)
        return [{ id, vault, name: (await vault.open(signal)).keyring.name }]
      } catch (error) {
        if (codeOf(error) === 'E_CONTENT_NOT_FOUND') return [{ id, vault, name: id.slice(0, 12), isUnreadable: true }]
        if (codeOf(error).startsWith('E_FOLDER_')) return []
        throw error
      }
    }
    return (await Promise.all((await this.device.home.list(cell, signal)).map(open))).flat()
  }

  /** @param silent - receives the cells that did not answer */
  async #sharedIn(cells: readonly string[], silent: string[], signal: AbortSignal): Promise<FoundFolder[]> {
    const ask = (cell: string): Promise<FoundFolder[]> =>
      this.#shared(cell, signal).catch(() => {
        if (!hasLeftMesh(this.device.node, cell)) silent.push(cell)
        return []
      })
    return (await Promise.all(cells.map(ask))).flat()
  }

  #otherCells(): string[] {
    const { membership } = this.device.node
    const cells = new Set(Array.from(membership.members(), (member) => member.cell))
    cells.delete(membership.self.cell)
    return [...cells]
  }

  async #discover(
    name: string,
    cell: string | undefined,
    signal: AbortSignal,
  ): Promise<FoundFolder & { silent: string[] }> {
    const { self } = this.device.node.membership
    const matches = (folder: FoundFolder): boolean => isCalled(folder, name)
    const all = await this.#shared(cell ?? self.cell, signal)
    const silent: string[] = []
    if (!all.some(matches) && cell === undefined)
      all.push(...(await this.#sharedIn(this.#otherCells(), silent, signal)))
    // A former home that has returned still offers the folder.
    const isFormer = ({ id, vault }: FoundFolder): boolean =>
      all.some((one) => one.id === id && rankAsHome(one.vault) > rankAsHome(vault))
    const found = all.filter((one) => matches(one) && !isFormer(one))
    if (found.length === 1) return { ...found[0]!, silent }
    const choices = found.map(({ id, vault }) => `${id.slice(0, 12)} (cell ${vault.address.cell})`)
    if (found.length > 1)
      throw new CodedError('E_FOLDER_UNKNOWN', `several folders are called "${name}"`, {
        hint: `name one by its id: ${choices.join(', ')}`,
      })
    const advice = suggest`check the name with ${kairos('folder ls', '"')}; for a new one, run ${quoted(elsewhere('folder share', [name, self.peerId]), '"')} on a device that owns it, or name its home cell with --cell`
    throw new CodedError('E_FOLDER_UNKNOWN', `no cell that answered has a folder "${name}" for this node`, {
      hint: joinAdvice([advice, ...this.#adviceOnNameless(all)], '. '),
    })
  }

  /** The folder that was asked for may be one whose name this node cannot read. */
  #adviceOnNameless(shared: readonly FoundFolder[]): (string | Advice)[] {
    const lost = shared.filter(({ isUnreadable }) => isUnreadable).slice(0, 4)
    return [
      ...lost.map(
        ({ name, vault }) =>
          `The cell ${vault.address.cell} lacks the content of the folder ${name}; if no host has it, run ${kairos(`folder rm ${name} --everywhere`, '"')}, and add the directory again with ${kairos('folder add', '"')}`,
      ),
      ...orphansOf(this.device.node)
        .slice(0, 4)
        .map(({ id }) => suggest`The folder ${id.slice(0, 12)} has no owner any more; ${adviceOnOrphan(id)}`),
    ]
  }
}

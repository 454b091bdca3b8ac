/** The steps from a link, or from the first start, to a folder that syncs. Nothing changes before the person confirms. */
import { randomUUID } from 'node:crypto'
import { readdirSync } from 'node:fs'
import { homedir, hostname } from 'node:os'
import { basename, join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import type { Paths } from '../../../node/base/config/paths.ts'
import { usableDirectory } from '../../../node/extras/files/folders/device/paths.ts'
import type { joinFolder, listFolders } from '../../../node/extras/files/folders/device/routes.ts'
import type { listPins } from '../../../node/files/pins/routes.ts'
import { setAside } from '../../../node/mesh/cell/recovery/directory-swap.ts'
import type { Preview } from '../../../node/mesh/membership/preview.ts'
import type { listPeers } from '../../../node/mesh/network/routes.ts'
import type { Kairos } from './kairos.ts'
import { useAnotherPort } from './ports.ts'
import type { Awaited, Saved } from './saved.ts'
import * as screens from './screens.ts'
import type { Action, Choices, Membership, Screen } from './screens.ts'
import { BAD_NAME, failureOf, NOT_A_LINK, sentenceFor, type Failure } from './sentences.ts'
import type { Supervisor } from './supervisor.ts'

const MAX_LINK_CHARS = 16_384
/** The API, the network and the gateway. */
const PORTS = 3
/** A node refuses to start while these directories hold the stores of a mesh that it has left. */
const MESH_STORES = ['cell', 'mesh']

export interface SetupInit {
  kairos: Kairos
  paths: Paths
  node: Supervisor
  saved: Saved
  onChange(): void
  onFolder(name: string): void
  startAtLogin(isEnabled: boolean): void
}

export class Setup {
  readonly #init: SetupInit
  readonly #choices: Choices = {
    name: hostname().split('.')[0]!.slice(0, 64),
    directory: '',
    hasFiles: false,
    login: false,
  }
  #screen: Screen | undefined
  #offer: { id: string; link: string; preview: Preview; plan: 'join' | 'add' } | undefined
  /** Why the first awaited folder cannot be kept in its directory. */
  #misplaced: Failure | undefined
  #isFetching = false
  #waitsUnseen = false

  constructor(init: SetupInit) {
    this.#init = init
  }

  /** @returns undefined if the window should show the node's page */
  get screen(): Screen | undefined {
    const { state } = this.#init.node
    const [awaited] = this.#init.saved.now.awaited
    if (this.#screen !== undefined) return this.#screen
    if (state === 'no mesh') return screens.welcome()
    if (typeof state === 'object') return screens.stopped(state)
    if (awaited === undefined) return undefined
    if (this.#misplaced !== undefined) return screens.elsewhere(awaited, this.#misplaced)
    return this.#waitsUnseen ? undefined : screens.waiting(awaited)
  }

  set startsAtLogin(isEnabled: boolean) {
    this.#choices.login = isEnabled
  }

  async open(link: string): Promise<void> {
    const refuse = (problem: string): void =>
      this.#show(this.#init.node.state === 'no mesh' ? { ...screens.welcome(), problem } : screens.refused(problem))
    this.#offer = undefined
    if (!/kairos1|^\s*kairos:\/\/join/i.test(link) || link.length > MAX_LINK_CHARS) return refuse(NOT_A_LINK)
    this.#show(screens.busy('Reading the invitation'))
    try {
      const preview = await this.#init.kairos.command<Preview>('join', '--dry-run', '--', link)
      const plan = screens.planFor(preview, await this.#membership())
      if (typeof plan === 'object') return refuse(plan.refusal)
      if (plan === 'nothing') return this.#show(undefined)
      this.#offer = { id: randomUUID(), link, preview, plan }
      this.#place(join(homedir(), 'Kairos', directoryName(preview.folder?.name ?? '')))
      this.#show(this.#form())
    } catch (error) {
      refuse(sentenceFor(failureOf(error)))
    }
  }

  async act(action: Action): Promise<void> {
    // A second click, or one on a screen that has just been replaced, must not confirm something else.
    if (action.id !== 'chosen' && this.screen?.buttons?.some(({ id }) => id === action.id) !== true) return
    if (action.offerId !== this.screen?.offerId) return
    this.#choices.name = action.name?.trim() ?? this.#choices.name
    this.#choices.login = action.login ?? this.#choices.login
    const { node, saved } = this.#init
    if (action.id === 'link') return this.open(action.link ?? '')
    if (action.id === 'found') return this.#show(screens.founding(this.#choices))
    if (action.id === 'chosen') return this.#choose(action.directory ?? '')
    if (action.id === 'create' || action.id === 'join') return this.#confirm()
    if (action.id === 'abandon') await saved.change({ awaited: saved.now.awaited.slice(1) })
    if (action.id !== 'back' && typeof node.state === 'object') await this.#restart(action.id === 'port')
    this.#misplaced = undefined
    this.#waitsUnseen = action.id === 'later'
    this.cancel()
  }

  /** Forgets an invitation that the person has not confirmed. */
  cancel(): void {
    this.#offer = undefined
    this.#show(undefined)
  }

  /** Asks for the first awaited folder. Its owner shares it a moment after this node has connected, or when it is back. */
  async fetch(): Promise<void> {
    const { kairos, saved } = this.#init
    const [awaited] = saved.now.awaited
    if (awaited === undefined || this.#isFetching || this.#misplaced !== undefined) return
    this.#isFetching = true
    const { id, directory } = awaited
    const failure = await kairos
      .post<typeof joinFolder>('/api/v1/folders/{name}/join', { name: id, directory })
      .then(() => undefined, failureOf)
    const synced = await kairos.get<typeof listFolders>('/api/v1/folders').catch(() => undefined)
    const folder = synced?.folders.find((one) => one.id === id)
    if (folder !== undefined) {
      await saved.change({ awaited: saved.now.awaited.filter((one) => one.id !== id) })
      this.#init.onFolder(folder.name)
    } else if (/^E(_FOLDER_PATH|_DISK_FULL|NOSPC|DQUOT|ACCES|ROFS)$/.test(failure?.code ?? ''))
      this.#misplaced = failure
    this.#isFetching = false
    this.#init.onChange()
  }

  #form(): Screen {
    const offer = this.#offer
    if (offer === undefined) return screens.founding(this.#choices)
    return { ...screens.invitation(offer.preview, offer.plan, this.#choices), offerId: offer.id }
  }

  async #confirm(): Promise<void> {
    const { node, paths } = this.#init
    if (!/^[^\p{C}\p{Zl}\p{Zp}]{1,64}$/u.test(this.#choices.name))
      return this.#show({ ...this.#form(), problem: BAD_NAME })
    this.#show(screens.busy(this.#offer === undefined ? 'Starting the mesh' : 'Joining'))
    try {
      if (this.#offer?.preview.folder) await usableDirectory(paths, this.#choices.directory)
      await node.stop()
      await this.#enter().finally(() => node.start())
    } catch (error) {
      return this.#show({ ...this.#form(), ...screens.problemOf(failureOf(error)) })
    }
    this.#init.startAtLogin(this.#choices.login)
    // Nobody knows the ports of a new node yet, so the person need not be asked about them.
    for (let moved = 0; moved < PORTS && this.#offer?.plan !== 'add' && (await this.#isPortTaken()); moved++)
      await this.#restart(true)
    this.cancel()
  }

  async #enter(): Promise<void> {
    const { kairos, node, paths, saved } = this.#init
    const name = `--name=${this.#choices.name}`
    if (this.#offer === undefined) return kairos.command('init', '--profile', 'server', name)
    const { link, preview, plan } = this.#offer
    await kairos.command('join', plan === 'join' ? name : `--name=${node.self!.name}`, '--', link)
    if (plan === 'join' && preview.memberOf !== null)
      for (const store of MESH_STORES) await setAside(join(paths.root, store))
    if (preview.folder === null) return
    const { id, name: folder } = preview.folder
    const awaited: Awaited = { id, name: folder, inviter: preview.inviter.name!, directory: this.#choices.directory }
    await saved.change({ awaited: [awaited, ...saved.now.awaited.filter((one) => one.id !== id)] })
    this.#misplaced = undefined
    this.#waitsUnseen = false
  }

  /** A directory that has other files gets the folder as a subdirectory, so that a click does not share all of Documents. */
  async #choose(chosen: string): Promise<void> {
    const { saved } = this.#init
    const [awaited, ...others] = saved.now.awaited
    const name = this.#offer?.preview.folder?.name ?? awaited?.name
    if (name === undefined || this.screen?.directory === undefined) return
    const isMeant = basename(chosen).toLowerCase() === name.toLowerCase() || !hasFiles(chosen)
    this.#place(isMeant ? chosen : join(chosen, directoryName(name)))
    if (this.#offer !== undefined) return this.#show(this.#form())
    await saved.change({ awaited: [{ ...awaited!, directory: this.#choices.directory }, ...others] })
    this.#init.onChange()
  }

  #place(directory: string): void {
    Object.assign(this.#choices, { directory, hasFiles: hasFiles(directory) })
  }

  async #restart(movesPort: boolean): Promise<void> {
    const { kairos, node } = this.#init
    const { state } = node
    await node.stop()
    if (movesPort && typeof state === 'object') await useAnotherPort(kairos, state).catch(() => undefined)
    node.start()
  }

  async #settled(): Promise<Supervisor['state']> {
    while (this.#init.node.state === 'starting') await delay(50)
    return this.#init.node.state
  }

  async #isPortTaken(): Promise<boolean> {
    const state = await this.#settled()
    return typeof state === 'object' && state.code === 'E_PORT_TAKEN'
  }

  async #membership(): Promise<Membership | undefined> {
    const { kairos, node, saved } = this.#init
    if ((await this.#settled()) !== 'running' || node.self === undefined) return undefined
    const { folders } = await kairos.get<typeof listFolders>('/api/v1/folders')
    const { peers } = await kairos.get<typeof listPeers>('/api/v1/peers', { limit: 1 })
    const isAlone = node.self.role === 'full' && folders.length === 0 && peers.length === 0
    return {
      ...node.self,
      folderIds: [...folders, ...saved.now.awaited].map(({ id }) => id),
      isUnused: isAlone && (await kairos.get<typeof listPins>('/api/v1/pins', { limit: 1 })).pins.length === 0,
      isAttached: node.isAttached,
    }
  }

  #show(screen: Screen | undefined): void {
    this.#screen = screen
    this.#init.onChange()
  }
}

/** The sender chooses the folder's name, so it must not lead to another directory or to a hidden one, or name a device of Windows. */
export function directoryName(name: string): string {
  const plain = name.replace(/[^\p{L}\p{N}\p{M}._-]+/gu, '-').replace(/^[.-]+|\.+$/g, '') || 'folder'
  return /^(con|prn|aux|nul|(com|lpt)\p{N})(\.|$)/iu.test(plain) ? `folder-${plain}` : plain
}

function hasFiles(directory: string): boolean {
  try {
    return readdirSync(directory).length > 0
  } catch {
    return false
  }
}

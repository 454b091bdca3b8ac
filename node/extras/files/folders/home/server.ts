import { generationOf } from '../../../../../consensus/cell-state/index.ts'
import { elsewhere, kairos, suggest } from '../../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../../protocols/shared/errors.ts'
import { Pause } from '../../../../../protocols/shared/pause.ts'
import { reportsStaleHead } from '../../../../../protocols/shared/released-texts.ts'
import { unlessAborted } from '../../../../../protocols/shared/unless-aborted.ts'
import { hasDefaultRights, requireRight, type Limit } from '../../../../base/host/member-limit.ts'
import type { NodeContext } from '../../../../base/host/node-context.ts'
import type { CellState } from '../../../../mesh/cell/index.ts'
import { hosting } from '../../hosting/index.ts'
import { folders, type Folder } from './commands.ts'
import { ANSWER_WITHIN_MS, Commits, getterOf, type Home } from './commits.ts'
import { Damage } from './damage.ts'
import { versionsOf } from './deltas.ts'
import { noteCells } from './device-cells.ts'
import type { DeviceReports } from './device-reports.ts'
import { awaitsConfirmation, foldersOpenTo, isGuest, rootsFrom } from './guests.ts'
import { HistorySizes } from './history-size.ts'
import type { Links } from './links.ts'
import { adviceWhenBehind, isBehindHost, orphansOf } from './restored.ts'
import { roomOf } from './room.ts'
import {
  changeFolder,
  noteHostVersion,
  retentionOf,
  roleOf,
  rootsOf,
  rootsOfHead,
  subjectOf,
  type Proposer,
} from './records.ts'
import type { FolderAnswers, FolderRequest, Operation } from './schemas.ts'
import type { SharedBlocks } from './shared-blocks.ts'
import { holdersOf } from './upkeep.ts'

type RequestOf<Op> = Extract<FolderRequest, { op: Op }>

const FOR_OWNERS: readonly Operation[] = ['hosts', 'merged', 'remove', 'link']
/** A writer that deletes a file ends the links to it. */
const FOR_WRITERS: readonly Operation[] = ['commit', 'unlink']

/** Answers the requests of devices on a full node of the home cell. */
export class HomeServer {
  readonly #node: NodeContext
  readonly #cell: CellState
  readonly #proposer: Proposer
  readonly #commits: Commits
  readonly #sizes: HistorySizes
  readonly #links: Links
  readonly #shared: SharedBlocks
  readonly #damage: Damage
  readonly #reports: DeviceReports

  constructor(home: Home, stopped: AbortSignal, links: Links, reports: DeviceReports, shared: SharedBlocks) {
    const { node } = home
    this.#node = node
    this.#cell = node.cellState!
    this.#proposer = { cell: this.#cell, self: node.membership.self.peerId }
    this.#links = links
    this.#shared = shared
    this.#damage = new Damage(node, stopped)
    this.#reports = reports
    this.#commits = new Commits(home, stopped)
    this.#sizes = new HistorySizes(node, stopped)
  }

  async answer(request: FolderRequest, peerId: string, signal: AbortSignal): Promise<FolderAnswers[Operation]> {
    const limit = this.#node.membership.limitOf(peerId)
    requireRight(limit, ['folder.sync'], request.op === 'list' ? undefined : request.id)
    if (request.op !== 'devices') await this.#cell.read()
    if (request.op === 'list') return this.#list(peerId, limit, signal)
    const folder = this.#authorize(request, peerId)
    if (folder !== undefined) await noteCells(this.#node, 'home', [peerId])
    if (request.op === 'watch') return this.#watch(request, signal)
    if (request.op === 'head') return folder === undefined ? null : await this.#head(request.id, folder, peerId)
    if (request.op === 'commit' && (folder !== undefined || request.base === null)) {
      if (folder === undefined) await this.#checkNew(request, peerId, signal)
      return this.#commits.answer(request, peerId, signal)
    }
    if (folder === undefined || request.op === 'commit') throw this.#unknown(request.id)
    if (request.op === 'devices') return this.#reports.answer(request.id, peerId, request.report)
    if (request.op === 'history') return this.#history(request, peerId, signal)
    if (request.op === 'copies') return this.#copies(request.id, folder, signal)
    if (request.op === 'hosts') return this.#setHosts(request, folder, signal)
    if (request.op === 'merged')
      return noteHostVersion(this.#proposer, request.id, request.host, request.version).then(() => null)
    if (request.op === 'links') return this.#links.list(request.id)
    if (request.op === 'link') return this.#links.add(request, peerId, signal)
    if (request.op === 'unlink') return this.#links.revoke(request.id, request.cid).then(() => null)
    await changeFolder(this.#proposer, request.id, (now) => now && { folder: { ...now, isRemoved: true } })
    return null
  }

  /** @returns undefined if the cell has no such folder */
  #authorize({ op, id }: Exclude<FolderRequest, { op: 'list' }>, peerId: string): Folder | undefined {
    const folder = folders.get(this.#cell.tree, id)
    if (folder === undefined || folder.isRemoved) return undefined
    const role = roleOf(this.#cell.tree, id, peerId)
    if (role !== undefined && awaitsConfirmation(this.#node, id, peerId))
      throw new CodedError(
        'E_FOLDER_DENIED',
        'the home cell was restored from a backup, and has not confirmed its shares',
        {
          hint: suggest`its owner can run ${elsewhere('share confirm')} there`,
        },
      )
    const needed = FOR_OWNERS.includes(op) ? 'owner' : FOR_WRITERS.includes(op) ? 'writer' : 'reader'
    if (role === 'owner' || role === needed || (role === 'writer' && needed === 'reader')) return folder
    const isSelf = peerId === this.#proposer.self
    if (op === 'remove' && isSelf && orphansOf(this.#node).some((orphan) => orphan.id === id)) return folder
    const message =
      role === undefined ? 'the folder is not shared with this node' : `this node is only a ${role} of the folder`
    // A writer that a restore has dropped also begins by reading, so the advice must not make it a reader.
    const share = elsewhere('folder share', ['FOLDER', peerId, ...(needed === 'reader' ? [] : ['--as', needed])])
    const flag = needed === 'reader' ? ', and add --as reader if that node must not write' : ''
    throw new CodedError('E_FOLDER_DENIED', message, {
      hint: suggest`an owner can run ${share}${flag}`,
    })
  }

  async #head(id: string, { version, hosts }: Folder, peerId: string): Promise<FolderAnswers['head']> {
    const restoredAt = generationOf(this.#cell.tree)?.time
    return {
      version,
      hosts: hosts.map(({ host }) => host),
      freeBytes: await roomOf(this.#node),
      damaged: await this.#damage.of(id, version),
      ...(restoredAt !== undefined && { restoredAt }),
      ...(isBehindHost(this.#cell.tree, id) && { isBehindHost: true }),
      ...(isGuest(this.#node, id, peerId) && { isGuest: true }),
      ...(this.#links.list(id).length > 0 && { hasLinks: true }),
    }
  }

  #unknown(id: string): CodedError {
    return new CodedError(
      'E_FOLDER_UNKNOWN',
      `cell ${this.#node.membership.self.cell} does not have the folder ${id}`,
      {
        hint: `an owner has removed it, or the cell was restored from an older backup; ${kairos('folder add')} uploads the files anew`,
      },
    )
  }

  async #checkNew({ id, hosts }: RequestOf<'commit'>, peerId: string, signal: AbortSignal): Promise<void> {
    const { membership } = this.#node
    const member = peerId === membership.self.peerId ? membership.self : membership.member(peerId)
    if (member?.cell !== membership.self.cell || !hasDefaultRights(member.allow))
      throw new CodedError(
        'E_FOLDER_DENIED',
        `only a member of cell ${membership.self.cell} with at least the default rights can add a folder to it`,
      )
    if (folders.get(this.#cell.tree, id) !== undefined) throw this.#unknown(id)
    await this.#checkHosts(hosts, signal)
  }

  async #checkHosts(hosts: readonly string[], signal: AbortSignal): Promise<void> {
    await Promise.all(hosts.map(async (host) => (await this.#node.load(hosting)).allowance(host, signal)))
  }

  /** A node that was invited to a folder may ask a moment before an owner has sealed the key to it. */
  async #list(peerId: string, limit: Limit, signal: AbortSignal): Promise<FolderAnswers['list']> {
    const listed = () => foldersOpenTo(this.#node, peerId)
    const invited = limit && folders.entries(this.#cell.tree).find(([id]) => limit.includes(`folder.sync:${id}`))
    if (invited !== undefined && listed().length === 0) await this.#until(invited[0], () => listed().length > 0, signal)
    return listed()
  }

  /** A host's refusal ends the watch when it begins, and then at the usual time, so that an owner keeps trying to mend it. */
  async #watch({ id, known }: RequestOf<'watch'>, signal: AbortSignal): Promise<boolean> {
    const differs = (): boolean => {
      const folder = folders.get(this.#cell.tree, id)
      return (folder === undefined || folder.isRemoved ? null : folder.version) !== known
    }
    const isBehind = (): boolean => isBehindHost(this.#cell.tree, id)
    const wasBehind = isBehind()
    const { changes } = this.#damage
    const hasNews = (): boolean => differs() || (!wasBehind && isBehind()) || this.#damage.changes !== changes
    return (await this.#until(id, hasNews, signal)) || isBehind()
  }

  /** Waits until a change of the folder or its copies makes the condition true, or until the call must be answered. */
  async #until(id: string, isMet: () => boolean, signal: AbortSignal): Promise<boolean> {
    if (isMet()) return true
    const pause = new Pause()
    const look = (): void => void (isMet() && pause.end())
    const unsubscribe = this.#cell.subscribe((keys) => keys.some((key) => key.includes(id)) && look(), look)
    this.#damage.listeners.add(look)
    try {
      await unlessAborted(pause.for(ANSWER_WITHIN_MS), signal)
      return isMet()
    } finally {
      unsubscribe()
      this.#damage.listeners.delete(look)
      pause.end()
    }
  }

  async #history(
    { id, until, limit }: RequestOf<'history'>,
    peerId: string,
    signal: AbortSignal,
  ): Promise<FolderAnswers['history']> {
    const start = await this.#shared.startOf(id, peerId)
    const [rows, roots] = [[] as FolderAnswers['history'], rootsFrom(rootsOf(this.#cell.tree, id), start)]
    for await (const row of versionsOf(roots, until, getterOf(this.#node, id, signal)))
      if (row.at < (start?.at ?? 0) || rows.push(row) === limit || row.version === start?.version) break
    return rows
  }

  async #copies(id: string, folder: Folder, signal: AbortSignal): Promise<FolderAnswers['copies']> {
    const measured = this.#sizes.of(id).catch(() => null)
    let whole: string[] | undefined
    for (const { cid } of rootsOfHead(rootsOf(this.#cell.tree, id))) {
      const holders = await holdersOf(this.#node, cid, signal, whole !== undefined)
      whole = whole?.filter((peerId) => holders.includes(peerId)) ?? holders
    }
    const subject = subjectOf(id)
    const copies = folder.hosts.length === 0 ? {} : await (await this.#node.load(hosting)).copies([subject], signal)
    const hosts = folder.hosts.map(({ host, version }) => {
      const { state = 'fetching', message: own, fault } = copies[subject]?.find((copy) => copy.host === host) ?? {}
      const said = own || (fault ? `at ${fault.at}, ${fault.message}` : '')
      const message = reportsStaleHead({ state, message: said }) ? `${said}; ${adviceWhenBehind(this.#node, id)}` : said
      const isBehind = state === 'held' && version !== folder.version
      return { host, state: isBehind ? ('fetching' as const) : state, message: message.slice(0, 2048), version }
    })
    return {
      holders: whole?.length ?? 0,
      hosts,
      history: { bytes: await measured, ...retentionOf(this.#cell.tree, id) },
    }
  }

  async #setHosts({ id, hosts }: RequestOf<'hosts'>, before: Folder, signal: AbortSignal): Promise<null> {
    const had = before.hosts.map(({ host }) => host)
    await this.#checkHosts(
      hosts.filter((host) => !had.includes(host)),
      signal,
    )
    await changeFolder(this.#proposer, id, (folder) => {
      const kept = (host: string) => folder?.hosts.find((one) => one.host === host) ?? { host, version: null }
      return folder && { folder: { ...folder, hosts: [...new Set(hosts)].map(kept) } }
    })
    return null
  }
}

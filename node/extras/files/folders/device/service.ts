import { kairos } from '../../../../../protocols/shared/advice.ts'
import { anySignal } from '../../../../../protocols/shared/any-signal.ts'
import { CodedError } from '../../../../../protocols/shared/errors.ts'
import type { Loss } from '../../../../base/host/departure.ts'
import type { RunningFeature } from '../../../../base/host/feature.ts'
import { requireRight } from '../../../../base/host/member-limit.ts'
import type { NodeContext } from '../../../../base/host/node-context.ts'
import { servePeer } from '../../../../base/http/peer-route.ts'
import { preview } from '../../../../base/http/preview.ts'
import { demand, mayAccess } from '../../../../base/http/rights.ts'
import { serve, type Handler } from '../../../../base/http/serve.ts'
import { noteCells, pruneCells } from '../home/device-cells.ts'
import { folderHome } from '../home/feature.ts'
import { lendLastSeen } from '../peer-routes.ts'
import { accessStatus, checkAccess } from './access-health.ts'
import { addFile } from './add-file.ts'
import { listFiles, removeFile, sendFiles, settle } from './browse.ts'
import { changeHandlers } from './change-handler.ts'
import type { FolderContents } from './contents.ts'
import { handIn } from './departure.ts'
import { replaceFormerKey } from './former-key.ts'
import { Folders } from './folders.ts'
import { handOver, takeOver } from './hand-over.ts'
import { checkFolder, checkTrash, measureFolders } from './health.ts'
import { isNewGuest, meet, requireUpgradedOwners } from './guests.ts'
import type { Joined } from './joined.ts'
import { keyHandlers } from './keys.ts'
import { linkHandlers } from './links.ts'
import { liveDataWarnings } from './live-data.ts'
import { lendToOwner } from './move.ts'
import { otherDevices } from './other-devices.ts'
import { pathInFolder } from './paths.ts'
import { inSeconds, pruningHandlers } from './pruning.ts'
import { openStoredFile, recover, restore, timeOf } from './recovery.ts'
import { orFromStore, type StoredFolder } from './without-quorum.ts'
import * as routes from './routes.ts'
import { membersOf, peerIdFor, requireOwner, setDirectSync, setRole, setSymlinks } from './sharing.ts'
import { trashHandlers } from './trash.ts'

/** How long a status waits for the scan, and then for the home cell's report of the copies. */
const TIMEOUT_MS = 3000
const FIRST_SCAN_MS = 300
const FOLLOW_MS = 5000

/** What replacements and search need from the folders of this device. */
export interface FolderSharing {
  replaceFormerKey(former: NodeContext['privateKey'], signal: AbortSignal): Promise<void>
  contents(): FolderContents[]
  /** Makes a node an owner of all that this device owns. */
  handOver(peerId: string, requireConsent: () => void, signal: AbortSignal): Promise<void>
  /** Takes a node off the folders that this device owns. @returns the folders that this device can still join */
  takeOver(peerId: string, signal: AbortSignal): Promise<{ id: string; name: string }[]>
  /** Sends this device's changes. @returns what would be lost with this device */
  handIn(signal: AbortSignal): Promise<Loss[]>
  listJoined(): { id: string; directory: string }[]
}

const briefly = (signal: AbortSignal): AbortSignal => anySignal([signal, AbortSignal.timeout(TIMEOUT_MS)])

function reading(folders: Folders): Handler[] {
  const { node, home } = folders.device
  return [
    serve(routes.listFolders, ({ caller }) => ({
      folders: Array.from(folders.joined, (folder) => folder.row())
        .filter(({ name }) => mayAccess(caller, 'folder.read', name))
        .sort((a, b) => a.name.localeCompare(b.name)),
    })),
    serve(routes.showFolder, async ({ params, caller, signal }) => {
      const folder = folders.require(params.name)
      demand(caller, 'folder.read', folder.record.name)
      if (params.verify === true) await folder.verify(signal)
      const waits = params.wait === true || params.verify === true
      const status = await folder.scanned(waits ? signal : briefly(signal), { mayDelay: !waits })
      // The scan has just waited for the home cell in vain.
      const isAway = folder.row(status).waitingFor !== undefined
      const [copies, devices] = await Promise.all([
        isAway ? null : home.copies(folder.vault.address, briefly(signal)).catch(() => null),
        otherDevices(folders.device, folder.vault, briefly(signal)),
        folder.reporter.settled(),
      ])
      const { conflicts, skipped, delayed } = status
      const direct = folder.directStatus()
      const { members, warnings } = accessStatus(node, folder.vault)
      return {
        ...folder.row(status),
        conflicts,
        skipped,
        ...(delayed && { delayed }),
        ...(devices && { devices }),
        ...(direct && { direct }),
        ...(folder.vault.opened?.keyring.syncsLinks && { symlinks: true }),
        trash: folder.trashed(),
        members,
        warnings: [...warnings, ...(await liveDataWarnings(folder))],
        copies: copies && { holders: copies.holders, hosts: copies.hosts },
        ...(copies && { history: { bytes: copies.history.bytes, ...inSeconds(copies.history) } }),
      }
    }),
    serve(routes.folderHistory, ({ params, caller, signal }) => {
      const until = timeOf(params.at, node.clock.now())
      async function list({ name, id, history }: Pick<StoredFolder, 'name' | 'id' | 'history'>) {
        demand(caller, 'folder.read', name)
        const versions = await history(until)
        return { name, id, versions: versions.map(({ version, at }) => ({ version, at: new Date(at).toISOString() })) }
      }
      async function fromHome() {
        const { name, id, vault } = await folders.find(params.name, signal)
        const page = { withThinned: true, ...(until !== undefined && { until }) }
        return list({ name, id, history: () => home.history(vault.address, signal, page) })
      }
      return orFromStore(folders, params.name, fromHome, list)
    }),
    serve(routes.restoreFolder, ({ params, signal }) => restore(folders, params, signal)),
    serve(routes.recoverFolder, ({ params, signal }) => recover(folders.device, params, signal)),
  ]
}

function browsing(folders: Folders): Handler[] {
  const writable = (name: string) => {
    const folder = folders.require(name)
    if (folder.role !== 'reader') return folder
    throw new CodedError('E_FOLDER_DENIED', `this device may only read the folder ${folder.record.name}`, {
      hint: 'ask an owner to share it with this device as a writer',
    })
  }
  return [
    serve(routes.listFolderFiles, ({ params, caller }) => {
      const folder = folders.require(params.name)
      demand(caller, 'folder.read', folder.record.name)
      return listFiles(folder, params.path)
    }),
    serve(routes.readFolderFiles, async (call) => {
      const { name, path, at } = call.params
      if (at === undefined) return sendFiles(folders.require(name), call)
      return preview(call, await openStoredFile(folders, { name, path, at }, call.signal))
    }),
    serve(routes.addFolderFile, async ({ params, upload }) => {
      const { record, sync } = writable(params.name)
      const path = await addFile(record, params.path, upload)
      return { path, ...(sync.ignores(path) && { isIgnored: true as const }) }
    }),
    serve(routes.removeFolderFile, async ({ params: { name, path, seen }, signal }) => {
      const folder = writable(name)
      await folder.scanned(briefly(signal))
      await removeFile(folder, path, seen)
      await folder.scanned(briefly(signal))
      return { path }
    }),
    serve(routes.settleConflict, async ({ params, signal }) => {
      const folder = folders.require(params.name)
      // Syncing first puts both files into a version, from which the one that is given up can be restored.
      await folder.scanned(briefly(signal))
      const copy = await settle(
        folder,
        await pathInFolder(folder.record.directory, params.path),
        params.keep,
        params.seen,
      )
      await folder.scanned(briefly(signal))
      return { copy }
    }),
    serve(routes.listFolderOffers, ({ params, signal }) => folders.offers(params.everywhere === true, signal)),
  ]
}

function changing(folders: Folders): Handler[] {
  const switching = (route: typeof routes.pauseFolder, verb: 'pause' | 'resume'): Handler =>
    serve(route, async ({ params, caller }) => {
      const folder = folders.require(params.name)
      demand(caller, 'folder.write', folder.record.name)
      await folder.sync[verb]()
      return folder.row()
    })
  return [
    serve(routes.addFolder, async ({ params, signal }) => {
      const added = await folders.add(params, signal)
      const folder = folders.local(added.id)
      // What a large folder's first scan finds later is told by its status.
      await folder?.scanned(anySignal([signal, AbortSignal.timeout(FIRST_SCAN_MS)]))
      return { ...added, warnings: [...(added.warnings ?? []), ...(folder ? await liveDataWarnings(folder) : [])] }
    }),
    serve(routes.joinFolder, async ({ params, signal }) => (await folders.join(params, signal)).row()),
    serve(routes.moveFolder, ({ params, signal }) => folders.move(params.name, params.force === true, signal)),
    servePeer(lendLastSeen, ({ params }, { peerId }) => {
      requireRight(folders.device.node.membership.limitOf(peerId), ['folder.sync'], params.id)
      return lendToOwner(folders.device, folders.local(params.id), peerId)
    }),
    serve(routes.selectInFolder, ({ params, signal }) => folders.select(params, signal)),
    switching(routes.pauseFolder, 'pause'),
    switching(routes.resumeFolder, 'resume'),
    serve(routes.removeFolder, async ({ params: { name, everywhere = false }, signal }) => ({
      ...(await folders.remove(name, everywhere, signal)),
      everywhere,
    })),
  ]
}

/** What a person has just deleted or overwritten belongs to the past, which a guest must not get. */
async function storeChanges(folder: Joined | undefined, signal: AbortSignal): Promise<void> {
  const { state, reason } = (await folder?.scanned(signal)) ?? {}
  if (folder === undefined || (state !== 'paused' && state !== 'failed')) return
  const { name } = folder.record
  throw new CodedError(
    'E_FOLDER_UNSYNCED',
    `the folder ${name} ${state === 'paused' ? 'is paused' : `cannot sync (${reason})`}, so a guest might get files that you have deleted or changed here`,
    { hint: `${kairos(`folder status ${name}`, '"')} says what to do; share the folder when it syncs again` },
  )
}

function sharing(folders: Folders): Handler[] {
  const { node, home } = folders.device
  return [
    serve(routes.shareFolder, async ({ params, signal }) => {
      const { name, id, vault } = await folders.find(params.name, signal)
      const { dryRun = false, as: role } = params
      const peerId = peerIdFor(node, params.node)
      const opened = await vault.open(signal)
      requireOwner(node, opened.version.access)
      const isSelf = peerId === node.membership.self.peerId
      if (!isSelf && !dryRun) await meet(node, peerId, signal).then(() => noteCells(node, 'device', [peerId]))
      // The dry run for a ticket names this node in place of the guest, which does not exist yet.
      const invites = isSelf
        ? dryRun && role !== 'owner'
        : isNewGuest(node, vault.address.cell, opened.version.access, { peerId, role })
      if (invites && dryRun) await requireUpgradedOwners(folders.device, vault, opened, signal)
      else if (invites) await storeChanges(folders.local(id), signal)
      const warnings = dryRun ? [] : await setRole(folders.device, vault, { peerId, role }, signal)
      return { name, id, peerId, dryRun, members: membersOf(node, vault), warnings }
    }),
    serve(routes.unshareFolder, async ({ params, signal }) => {
      const { name, id, vault } = await folders.find(params.name, signal)
      const removal = { peerId: peerIdFor(node, params.node, true), role: undefined }
      const warnings = await setRole(folders.device, vault, removal, signal)
      return { name, id, members: membersOf(node, vault), warnings }
    }),
    serve(routes.setFolderSymlinks, async ({ params, signal }) => {
      const { name, id, vault } = await folders.find(params.name, signal)
      await setSymlinks(folders.device, vault, params.state === 'on', signal)
      return { name, id, symlinks: params.state === 'on' }
    }),
    serve(routes.setFolderDirectSync, async ({ params, signal }) => {
      const { name, id, vault } = await folders.find(params.name, signal)
      await setDirectSync(folders.device, vault, params.state === 'on', signal)
      return { name, id, direct: params.state === 'on' }
    }),
    serve(routes.hostFolder, async ({ params, signal }) => {
      const { name, id, vault } = await folders.find(params.name, signal)
      const hosts = [...new Set(params.with)]
      const present = (await home.head(vault.address, signal))?.hosts ?? []
      await folders.allowances(
        hosts.filter((host) => !present.includes(host)),
        signal,
      )
      await home.setHosts(vault.address, hosts, signal)
      return { name, id, hosts }
    }),
  ]
}

/** Another owner may have listed a device, which this one meets later or only once. */
async function follow(folders: Folders, signal: AbortSignal): Promise<void> {
  const lists = Array.from(folders.joined, ({ vault }) => vault.opened?.version.access.members)
  const listed = [...new Set(lists.flatMap((members) => members?.map(({ peerId }) => peerId) ?? []))]
  await noteCells(folders.device.node, 'device', listed)
  if (!lists.includes(undefined)) await pruneCells(folders.device.node, 'device', listed)
  await folders.followMoves(signal)
}

export async function create(node: NodeContext): Promise<RunningFeature<FolderSharing>> {
  const folders = new Folders({ node, home: await node.load(folderHome) })
  measureFolders(folders)
  return {
    start: () => folders.start(),
    stop: () => folders.stop(),
    provides: {
      replaceFormerKey: (...call) => replaceFormerKey(folders.device, ...call),
      contents: () => [...folders.joined].flatMap(({ contents }) => contents ?? []),
      handOver: (...call) => handOver(folders, ...call),
      async takeOver(peerId, signal) {
        await takeOver(folders, peerId, signal)
        return (await folders.offers(true, signal)).offers
      },
      handIn: (signal) => handIn(folders, signal),
      listJoined: () => Array.from(folders.joined, ({ record }) => record),
    },
    handlers: [
      reading,
      changeHandlers,
      browsing,
      trashHandlers,
      changing,
      sharing,
      keyHandlers,
      linkHandlers,
      pruningHandlers,
      () => folders.neighbourhood.handlers(),
    ].flatMap((handlersOf) => handlersOf(folders)),
    tasks: [{ name: 'moved folders', everyMs: FOLLOW_MS, run: (signal) => follow(folders, signal) }],
    checks: async () => [
      ...[...folders.joined].flatMap((folder) => [checkFolder(node, folder), ...checkTrash(folder)]),
      ...(await checkAccess(folders)),
    ],
  }
}

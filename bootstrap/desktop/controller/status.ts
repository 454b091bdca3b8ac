/** Decides what the tray shows. */
import type { FolderRow } from '../../../node/extras/files/folders/device/routes.ts'
import type { PeerRow } from '../../../node/mesh/network/schemas.ts'
import type { Alert } from '../../../node/extras/ops/watch/routes.ts'
import { diskSentence, sentenceFor, type Failure } from './sentences.ts'

export type State = 'in sync' | 'syncing' | 'paused' | 'offline' | 'needs attention'

export interface Folder extends Pick<
  FolderRow,
  'id' | 'name' | 'state' | 'reason' | 'causes' | 'levelWith' | 'waitingChanges' | 'waitingFor'
> {
  conflicts: string[]
  skipped: { reason: string; awaits?: string[] | undefined }[]
}

/** What the application knows at one moment. */
export interface View {
  node: 'no mesh' | 'starting' | 'running' | Failure
  isOnline: boolean
  folders: Folder[]
  alerts: Alert[]
  /** Folders that the person has accepted, and that their owner has not handed over yet. */
  awaited: number
}

/** Something that the person has to deal with. */
export interface Trouble {
  /** It stays the same for as long as the trouble lasts. */
  key: string
  title: string
  text: string
  /** The same notification can cover the troubles of one group. */
  group?: string
  /** It often ends by itself within seconds. */
  mayPass?: boolean
}

export interface Item {
  id?: 'open' | 'pause' | 'resume' | 'login' | 'quit'
  text: string
  checked?: boolean
}

const MAX_LINES = 3

const hasCause = ({ causes = [] }: Pick<Folder, 'causes'>, cause: string): boolean => causes.includes(cause)

/** Resuming would also accept a mass deletion, so the tray resumes only what a person has paused. */
export const isPausedByHand = (folder: Pick<Folder, 'state' | 'causes'>): boolean =>
  folder.state === 'paused' && hasCause(folder, 'paused-by-hand')

const isCutOff = (folder: Folder): boolean => folder.state === 'failed' && hasCause(folder, 'home-unreachable')

const awaitsDevice = (folder: Folder): boolean => hasCause(folder, 'awaits-device')

/** A node needs a full node of its cell, unless it is the only one. */
export function isOnline(role: string, cell: Pick<PeerRow, 'role' | 'connected'>[]): boolean {
  const full = cell.filter((peer) => peer.role === 'full')
  return full.some(({ connected }) => connected) || (role === 'full' && full.length === 0)
}

export function troublesOf(view: View): Trouble[] {
  const { node } = view
  if (typeof node === 'object')
    return [{ key: `node/${node.code}`, title: 'Kairos has stopped', text: sentenceFor(node) }]
  // A laptop is often offline, and most alerts then say only that.
  const alerts = view.isOnline ? view.alerts.filter(isWorthTelling) : []
  return [
    ...view.folders.flatMap((folder) => [...stoppageOf(folder, view.isOnline), ...conflictsOf(folder)]),
    ...alerts.map(({ id, text }) => ({ key: `alert/${id}`, title: 'Kairos has an alert', text, group: 'alerts' })),
  ]
}

/** The alerts about folders repeat what the folders say themselves. */
function isWorthTelling({ state, isSilenced, kind, severity }: Alert): boolean {
  return state === 'firing' && !isSilenced && severity !== 'info' && kind !== 'unusual' && kind !== 'folders'
}

function stoppageOf(folder: Folder, isConnected: boolean): Trouble[] {
  const { id, name, state, reason, skipped, causes = [] } = folder
  const title = `“${name}” is not in sync`
  if (state === 'paused') {
    const text = 'Very many files changed or vanished at once. Check the files, then open Kairos and resume the folder.'
    return isPausedByHand(folder) ? [] : [{ key: `paused/${id}`, title, text }]
  }
  const ofDisk = causes.map(diskSentence).find((text) => text !== undefined)
  if (ofDisk !== undefined) return [{ key: `disk/${id}`, title, text: ofDisk }]
  if (state === 'failed' && isConnected && !isCutOff(folder))
    return [{ key: `failed/${id}`, title, text: `Kairos keeps trying. The reason: ${reason}.`, mayPass: true }]
  // The tray's menu tells of files that wait for another device, and nobody has to deal with them.
  if (awaitsDevice(folder) && skipped.every(({ awaits }) => awaits)) return []
  const text = causes.includes('reader-only')
    ? 'You may only read this folder, so your changes stay on this computer. Open Kairos to see which files differ.'
    : 'Some files were left out. Open Kairos to see which, and why.'
  return skipped.length > 0 ? [{ key: `skipped/${id}`, title, text, mayPass: true }] : []
}

function conflictsOf({ id, name, conflicts }: Folder): Trouble[] {
  return conflicts.map((copy) => {
    const file = copy.slice(copy.lastIndexOf('/') + 1).replace(/\.conflict-[\w-]+(?=(\.[^.]*)?$)/, '')
    return {
      key: `conflict/${id}/${copy}`,
      title: `Conflict in “${name}”`,
      text: `“${file}” was changed on two devices, and both versions were kept. Open Kairos to choose one.`,
      group: `conflict/${id}`,
    }
  })
}

export function stateOf(view: View): State {
  const { node, folders } = view
  if (troublesOf(view).length > 0) return 'needs attention'
  if (folders.length > 0 && folders.every(isPausedByHand)) return 'paused'
  if (node !== 'running' || !view.isOnline || folders.some(isCutOff)) return 'offline'
  if (view.awaited > 0 || folders.some((folder) => folder.state === 'syncing' || awaitsDevice(folder))) return 'syncing'
  return folders.some(isPausedByHand) ? 'paused' : 'in sync'
}

function headlineOf(view: View): string {
  if (view.node === 'no mesh') return 'Not set up yet'
  if (view.node === 'starting') return 'Starting'
  const state = stateOf(view)
  return state[0]!.toUpperCase() + state.slice(1)
}

/** Says with whom a folder is level while its home cell is away, and what waits. */
function directLinesOf(folder: Folder): string[] {
  const { name, levelWith = [], waitingChanges = 0, waitingFor = ['its home cell'] } = folder
  if (awaitsDevice(folder)) return [`“${name}” has files that wait for another computer`]
  const changes = waitingChanges === 1 ? '1 change in' : `${waitingChanges} changes in`
  return [
    ...(levelWith.length === 0 ? [] : [`“${name}” is level with ${levelWith.join(', ')}`]),
    ...(waitingChanges === 0 ? [] : [`${changes} “${name}” must wait for ${waitingFor.join(', ')}`]),
  ]
}

/** @returns the items of the tray's menu, with null for a separator */
export function menuOf(view: View, settings: { startsAtLogin: boolean; isLowPower: boolean }): (Item | null)[] {
  const lines = [...troublesOf(view).map(({ title }) => title), ...view.folders.flatMap(directLinesOf)]
  const titles = [...new Set(lines)].slice(0, MAX_LINES)
  const switches: Item[] = []
  if (view.folders.some(({ state }) => state !== 'paused')) switches.push({ id: 'pause', text: 'Pause syncing' })
  if (view.folders.some(isPausedByHand)) switches.push({ id: 'resume', text: 'Resume syncing' })
  return [
    { text: headlineOf(view) },
    ...titles.map((text) => ({ text })),
    ...(settings.isLowPower ? [{ text: 'Saving battery' }] : []),
    null,
    { id: 'open', text: 'Open Kairos' },
    ...switches,
    { id: 'login', text: 'Start at login', checked: settings.startsAtLogin },
    null,
    { id: 'quit', text: 'Quit' },
  ]
}

import type { Room } from './room.ts'
import { t } from './words.ts'

interface RoomEntry {
  /** The part of the address after `#/`. */
  path: string
  title: string
  load(): Promise<{ default: new () => Room }>
}

/** The rooms of the page, in the order of its menu. The first one is what a person sees first. */
export const ROOMS: readonly RoomEntry[] = [
  { path: 'mesh', title: t('Mesh'), load: () => import('./rooms/mesh/room.ts') },
  { path: 'coherence', title: t('Coherence'), load: () => import('./rooms/coherence/room.ts') },
  { path: 'content', title: t('Content'), load: () => import('./rooms/content/room.ts') },
  { path: 'palace', title: t('Palace'), load: () => import('./rooms/palace/room.ts') },
  { path: 'programs', title: t('Programs'), load: () => import('./rooms/programs/room.ts') },
  { path: 'data', title: t('Data'), load: () => import('./rooms/state/room.ts') },
  { path: 'chain', title: t('Chain'), load: () => import('./rooms/chain/room.ts') },
  { path: 'journal', title: t('Journal'), load: () => import('./rooms/journal/room.ts') },
  { path: 'memory', title: t('Memory'), load: () => import('./rooms/memory/room.ts') },
  { path: 'practice', title: t('Practice'), load: () => import('./rooms/practice/room.ts') },
  { path: 'node', title: t('Node'), load: () => import('./rooms/node/room.ts') },
]

/** The search box leads to this room, so it is not in the menu. */
export const SEARCH: RoomEntry = { path: 'search', title: t('Search'), load: () => import('./rooms/search/room.ts') }

const loading = new Map<RoomEntry, ReturnType<RoomEntry['load']>>()

/** Callers share one import of a room, because WebKit can resolve a second, concurrent one before the module has run. */
export function loadRoom(entry: RoomEntry): ReturnType<RoomEntry['load']> {
  if (!loading.has(entry))
    loading.set(
      entry,
      entry.load().finally(() => loading.delete(entry)),
    )
  return loading.get(entry)!
}

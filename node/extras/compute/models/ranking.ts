import { byRanks } from '../../../mesh/cell/index.ts'
import type { MemberState } from './schemas.ts'

export interface Candidate {
  peerId: string
  state: MemberState
  isSelf: boolean
  /** The model's pin is allocated to the member. */
  isHolder: boolean
  isInRegion: boolean
}

/** The model that a request is for. */
export interface Wanted {
  cid: string
  format: string
  bytes: number
}

/**
 * Orders the members that have an engine for the model: first those that have it loaded, then those that hold it, then
 * those with room for it. Ties go to the own region, then to the shorter queue, and then to this node.
 */
export function rank<T extends Candidate>(candidates: readonly T[], { cid, format, bytes }: Wanted): T[] {
  const scoreOf = ({ state, isSelf, isHolder, isInRegion }: Candidate): number[] => {
    const loaded = state.loaded.find((model) => model.cid === cid)
    const hasRoom = state.freeBytes >= bytes
    const tier = loaded === undefined ? (isHolder ? 1 : 2) + (hasRoom ? 0 : 2) : loaded.state === 'failing' ? 5 : 0
    const queued = (loaded ? [loaded] : state.loaded).reduce((sum, { running, waiting }) => sum + running + waiting, 0)
    return [tier, Number(!isInRegion), queued, Number(!isSelf)]
  }
  return candidates.filter(({ state }) => state.formats.includes(format)).sort(byRanks(scoreOf))
}

import { featureMapKeys, featureMapHasEntries } from '../../../consensus/cell-state/index.ts'
import type { NodeContext } from './node-context.ts'

/** Says when a feature is loaded that an idle node does not need. Once it is loaded, it runs until the node stops. */
export interface OnDemand {
  /**
   * The paths of all its routes begin with one of these. A request for such a path loads the feature. An entry that ends
   * with `$` is a whole path.
   */
  paths: readonly string[]
  /**
   * Requests for these paths load the feature before they are authenticated, because its routes find the token or word the
   * refusal themselves.
   */
  openPaths?: readonly string[]
  /** The names of feature maps. The feature is loaded as soon as one of them has an entry. */
  maps?: readonly string[]
  /**
   * The feature's gossip topics cost nothing until some node subscribes with `network.pubsub.subscribe`. Its neighbours
   * that are full nodes then start the feature and subscribe too, and so do theirs.
   */
  hasDormantGossip?: true
  /** The feature is loaded this long after the node's start at the latest. */
  afterMs?: number
  /** Decides at the node's start whether the feature has work, for example from its configuration or its store. */
  // oxlint-disable-next-line no-explicit-any -- each feature names the type of its own section
  isNeeded?(node: NodeContext, config: any): boolean | Promise<boolean>
}

export function hasPath({ paths }: OnDemand, path: string): boolean {
  // Every request asks this of each feature that is not loaded, so the usual case allocates nothing.
  for (const prefix of paths)
    if (prefix.length === path.length + 1 ? prefix.endsWith('$') && prefix.startsWith(path) : path.startsWith(prefix))
      return true
  return false
}

export function hasAgreedState({ maps = [] }: OnDemand, { cellState }: NodeContext): boolean {
  return cellState !== undefined && maps.some((name) => featureMapHasEntries(cellState.tree, name))
}

/** Calls `load` when the cell has agreed on an entry in one of the feature's maps. @returns a function that unsubscribes */
export function onAgreedState(onDemand: OnDemand, node: NodeContext, load: () => void): () => void {
  const prefixes = (onDemand.maps ?? []).map(featureMapKeys)
  if (prefixes.length === 0 || node.cellState === undefined) return () => undefined
  const check = (): void => {
    if (hasAgreedState(onDemand, node)) load()
  }
  return node.cellState.subscribe((keys) => {
    for (const key of keys) for (const prefix of prefixes) if (key.startsWith(prefix)) return check()
  }, check)
}

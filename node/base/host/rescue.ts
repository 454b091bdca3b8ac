import type { Draft, Tree } from '../../../consensus/cell-state/index.ts'
import type { Client } from '../cli/client.ts'
import { allFeatures } from './catalog.ts'
import type { NodeContext } from './node-context.ts'

/** A key of the store, as the export of another history has it. Keys and values are in base64. */
export interface ExportedKey {
  key: string
  value: string | null
  /** The value that the cell had at the time of the export. */
  was: string | null
  expires: number
}

/**
 * What backups, recoveries and the memory need to know of the data of extras. One extra supplies each member, and a program
 * without that extra has no such data.
 */
export interface Rescue {
  /** Tells whether some member may have fetched blocks from outside the mesh. */
  mayHaveForeignBlocks(tree: Tree): boolean
  /** Tells the operator what must be set up again, because a restore has lost the cell's secret. */
  noteLostSecrets(tree: Tree): string[]
  listFolderOwners(tree: Tree): { id: string; owners: string[] }[]
  /** Gives a member's new key what its former key owns. @returns whether it owns anything */
  exchangeOwner(draft: Draft, former: string, peerId: string): boolean
  /** Completes `exchangeOwner` on the running node, which needs the former key for that. */
  replaceFormerKey(node: NodeContext, former: NodeContext['privateKey'], signal: AbortSignal): Promise<void>
  /** @throws {CodedError} if others would get a recovery key that is written to this file */
  checkKeyPlace(client: Client, file: string): Promise<void>
  /** Lists the content that this cell keeps for others. */
  listHostedRoots(tree: Tree): { tenant: string; root: string }[]
  /** Lists the tokens that only the yielded history has revoked. */
  listLostRevocations(yielded: Tree, kept: Tree): Iterable<string>
  revokeToken(node: NodeContext, token: string): Promise<void>
  readPolicy(tree: Tree): string | undefined
  /** @returns false if the key was written after the export, and so stays as it is */
  importKey(node: NodeContext, key: ExportedKey): Promise<boolean>
  cancelReplacement(client: Client, peerId: string): Promise<void>
}

/** Joins what all features declare as their `rescue`. */
export async function loadRescue(): Promise<Partial<Rescue>> {
  const modules = await Promise.all(allFeatures().flatMap(({ rescue }) => rescue?.() ?? []))
  return Object.assign({}, ...modules.map(({ rescue }) => rescue))
}

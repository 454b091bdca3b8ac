import { featureMapHasEntries } from '../../../../consensus/cell-state/index.ts'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { someOf } from '../../../base/cli/text.ts'
import { optionalService } from '../../../base/host/feature.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'

const tokens = optionalService<{ endIssuedBy(peerId: string): Promise<string[]> }>('tokens')

/** @returns what the owner should be told */
export async function endTokensOf(node: NodeContext, peerId: string): Promise<string[]> {
  if (!featureMapHasEntries(node.cellState!.tree, 'tokens')) return []
  const subjects = await (await node.load(tokens)).endIssuedBy(peerId)
  if (subjects.length === 0) return []
  return [`The tokens that it issued for ${someOf(subjects)} have ended; make new ones with ${kairos('token create')}.`]
}

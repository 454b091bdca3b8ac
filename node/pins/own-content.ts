import type { CID } from 'multiformats/cid'
import { parsePath } from '../../protocols/shared/content-path.ts'
import { isInline, isLeaf, resolvePath, type GetBlock } from '../content/index.ts'
import type { NodeContext } from '../host/node-context.ts'
import { ipfs } from '../ipfs/index.ts'
import { pinCidOf } from './documents.ts'
import { isWhollyPublic, outsideMarkOf } from './public-marks.ts'

/**
 * Resolves `CID[/path]` for a pin that is to publish everything below it. A block from outside or from an incomplete
 * archive may link to private content, so neither the result nor a directory on the way to it may be such a block.
 *
 * @throws {CodedError} E_INVALID_INPUT
 */
export async function resolveOwn(node: NodeContext, path: string, signal: AbortSignal): Promise<string> {
  const { tree } = node.cellState!
  const passed: CID[] = []
  const fetch = node.content.fetching()
  const get: GetBlock = (cid, either) => {
    passed.push(cid)
    return fetch(cid, either)
  }
  const cid = await resolvePath(parsePath(path), { get, signal })
  const text = pinCidOf(cid)
  // The mark of an outside pin limits what it publishes.
  if (isWhollyPublic(tree, text) || outsideMarkOf(tree, text) !== undefined) return text
  const linking = [...passed, cid].filter((one) => !isLeaf(one) && !isInline(one))
  if (linking.length > 0) await (await node.load(ipfs)).refuseFromOutside(linking, signal)
  return text
}

// A cell seals the secrets of its channels for its members, and a node without a cell seals them for itself.
import type { NodeContext } from '../../../base/host/node-context.ts'
import { sealFor, secretsOf, unsealFor } from '../../../mesh/cell/index.ts'

/** @returns the box in base64 */
export async function sealBox(node: NodeContext, purpose: string, bytes: Uint8Array): Promise<string> {
  const box = node.cellState ? await secretsOf(node).seal(purpose, bytes) : sealFor(node.privateKey.raw, purpose, bytes)
  return box.toBase64()
}

export async function openBox(node: NodeContext, purpose: string, text: string): Promise<Buffer> {
  const box = Buffer.from(text, 'base64')
  return Buffer.from(
    node.cellState ? await secretsOf(node).unseal(purpose, box) : unsealFor(node.privateKey.raw, purpose, box),
  )
}

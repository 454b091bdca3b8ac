// What only the old member's own disk has: its journals, its signals, and the directories of its folders. The successor asks it directly.
import { z } from 'zod'
import { query } from '../../../../protocols/query/index.ts'
import { elsewhere, suggest } from '../../../../protocols/shared/advice.ts'
import { anySignal } from '../../../../protocols/shared/any-signal.ts'
import { CodedError, codeOf, messageOf } from '../../../../protocols/shared/errors.ts'
import { memberId } from '../../../../protocols/shared/peer-id.ts'
import { replacements } from '../../../../consensus/cell-state/index.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import type { QueryAnswer } from '../../../base/host/query-topic.ts'
import { folders } from '../../files/folders/index.ts'
import { seal, unseal } from '../../../mesh/cell/index.ts'
import { isOfCell } from '../../../mesh/membership/index.ts'
import { signals } from '../../../sensing/signals/index.ts'
import { exportSignals, hasConsented } from './predecessor.ts'
import { unlessAborted } from '../../../../protocols/shared/unless-aborted.ts'
import { journal } from '../../../records/journal/index.ts'

const ASK_TIMEOUT_MS = 15_000
const MAX_ROWS = 1024

/** `id` is the name of a signal or the id of a folder. Only the successor gets `box`, which is sealed for its key. */
const row = z.object({ kind: z.string(), id: z.string().max(128), box: z.base64().optional() })
type Row = z.output<typeof row>

export function answerBelongings(node: NodeContext): QueryAnswer {
  return async function* (_, { peer }) {
    if (peer !== undefined && !isOfCell(node.membership, peer, ['full'])) return
    await node.started
    const record = replacements.get(node.cellState!.tree, node.membership.self.peerId)
    const isHeir = record !== undefined && record.successor === `${peer}` && (await hasConsented(node, record.nonce))
    const wrap = (kind: string, id: string, content: Uint8Array): Row =>
      isHeir ? { kind, id, box: Buffer.from(seal(content, `${peer}`)).toString('base64') } : { kind, id }
    for (const [name, bytes] of await exportSignals(node)) yield wrap('signal', name, bytes)
    for (const { id, directory } of isHeir ? (await node.load(folders)).listJoined() : [])
      yield wrap('folder', id, Buffer.from(directory))
  }
}

async function askForBelongings(node: NodeContext, old: string, ended: AbortSignal): Promise<Row[]> {
  const [rows, signal] = [[] as Row[], anySignal([ended, AbortSignal.timeout(ASK_TIMEOUT_MS)])]
  for await (const one of query(node.network.libp2p, memberId(old), { what: 'hand-over', params: {} }, { signal }))
    if (rows.push(row.parse(one)) === MAX_ROWS) break
  return rows
}

/** @returns null if the member cannot be asked. The connection to one that has just died can still look open. */
export async function listSignals(node: NodeContext, old: string, signal: AbortSignal): Promise<string[] | null> {
  if (old === node.membership.self.peerId) return [...(await exportSignals(node)).keys()]
  const rows = await askForBelongings(node, old, signal).catch(() => void signal.throwIfAborted())
  return rows?.flatMap(({ kind, id }) => (kind === 'signal' ? id : [])) ?? null
}

export interface Belongings {
  /** Where the old member has its folders, by their ids. */
  directories: Record<string, string>
  /** The signals that now run on both nodes. */
  adopted: string[]
  /** The signals for which the old member gave no consent, or whose names this node already uses. */
  withheld: string[]
}

/** Copies the old member's journals, and starts its signals on this node. */
export async function takeBelongings(node: NodeContext, old: string, signal: AbortSignal): Promise<Belongings> {
  await unlessAborted(node.use(journal).takeFrom(memberId(old)), signal)
  const taken: Belongings = { directories: {}, adopted: [], withheld: [] }
  for (const { kind, id, box } of await askForBelongings(node, old, signal)) {
    const content = box === undefined ? undefined : unseal(Buffer.from(box, 'base64'), node.privateKey)
    if (kind === 'signal') taken[content && (await adopt(node, id, content)) ? 'adopted' : 'withheld'].push(id)
    if (kind === 'folder' && content) taken.directories[id] = Buffer.from(content).toString()
  }
  return taken
}

async function adopt(node: NodeContext, name: string, content: Uint8Array): Promise<boolean> {
  try {
    return await (await node.load(signals)).adopt(content)
  } catch (cause) {
    const exit = suggest`${elsewhere('signal rm', [name])} on the old node gives it up`.text
    throw new CodedError(codeOf(cause), `the signal ${name} cannot move, and ${exit}: ${messageOf(cause)}`, { cause })
  }
}

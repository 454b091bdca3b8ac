// What the cell has agreed on: the TPM and measurements of each node, and the manufacturers that open tickets accept.
import { z } from 'zod'
import { requestOf, type Tree } from '../../../../consensus/cell-state/index.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import type { CellState } from '../../../mesh/cell/index.ts'
import { attestSet, records } from './commands.ts'

const MAX_DROPPED = 64

const enrolment = z.object({
  /** The SHA-256 hash of the attestation key. */
  key: z.string(),
  /** The accepted values by PCR, or null until an operator has accepted some. */
  pcrs: z.record(z.string(), z.string()).nullable(),
})
const roots = z.object({ keys: z.array(z.string()), untilMs: z.number() })

export type Enrolment = z.output<typeof enrolment>
export type Roots = z.output<typeof roots>

export const enrolmentOf = (tree: Tree, peerId: string) => parsed(enrolment, records.get(tree, `member/${peerId}`))
export const rootsOf = (tree: Tree, digest: string) => parsed(roots, records.get(tree, `roots/${digest}`))

export function cellOf({ cellState, membership }: NodeContext): CellState {
  if (cellState !== undefined) return cellState
  throw new CodedError('E_NOT_IN_ROLE', `a ${membership.self.role} node does not know the TPMs of its cell`, {
    hint: 'ask a full node',
  })
}

/** Also drops the records of revoked nodes and of expired tickets. */
export async function agreeOn(node: NodeContext, key: string, value: Enrolment | Roots): Promise<void> {
  const cell = cellOf(node)
  const drop: string[] = []
  for (const [old, text] of records.entries(cell.tree)) {
    const isOver = old.startsWith('member/')
      ? node.membership.isRevoked(old.slice('member/'.length), undefined)
      : (parsed(roots, text)?.untilMs ?? 0) < node.clock.earliest()
    if (isOver && drop.push(old) === MAX_DROPPED) break
  }
  await cell.submit(requestOf(attestSet, { key, value: JSON.stringify(value), drop }))
}

function parsed<T>(schema: z.ZodType<T>, text: string | undefined): T | undefined {
  return text === undefined ? undefined : schema.parse(JSON.parse(text))
}

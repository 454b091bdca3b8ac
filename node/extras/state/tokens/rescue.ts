import { requestOf } from '../../../../consensus/cell-state/index.ts'
import { codeOf } from '../../../../protocols/shared/errors.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import type { Rescue } from '../../../base/host/rescue.ts'
import { tokenRevoke } from './commands.ts'
import { agreedPolicy } from './policy.ts'
import { listLostRevocations } from './token-status.ts'

async function revokeToken({ cellState }: NodeContext, revoked: string): Promise<void> {
  try {
    await cellState!.submit(requestOf(tokenRevoke, { start: revoked }))
  } catch (error) {
    // The cell forgets a token that has expired.
    if (codeOf(error) !== 'E_TOKEN_UNKNOWN') throw error
  }
}

export const rescue: Partial<Rescue> = {
  listLostRevocations,
  revokeToken,
  readPolicy: (tree) => agreedPolicy(tree)?.text,
}

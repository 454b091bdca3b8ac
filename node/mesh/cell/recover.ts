import { CodedError } from '../../../protocols/shared/errors.ts'
import { confirm } from '../../base/cli/confirm.ts'
import { advise, type Io } from '../../base/cli/io.ts'
import { printable } from '../../base/cli/text.ts'
import { setAside } from './directory-swap.ts'
import { standing } from './membership-queries.ts'
import { planRecovery } from './recovery-plan.ts'
import { nextStepsText, planText } from './recovery-text.ts'
import { startGeneration } from './start-generation.ts'
import { readSurvived, withStoppedCell, type StoppedCell } from './stopped-cell.ts'
import { readSuperseded } from './superseded.ts'

export interface RecoverFlags {
  yes?: true
  dryRun?: true
  rm?: string[]
}

/** `kairos cell recover` */
export function recoverCell(io: Io, { yes, dryRun, rm = [] }: RecoverFlags): Promise<void> {
  return withStoppedCell(io, async (stopped) => {
    const survived = await readSurvived(stopped)
    if (survived === undefined)
      throw new CodedError(
        'E_CELL_NO_STATE',
        'this node has no copy of its cell’s state, so it cannot recover the cell',
        {
          hint: 'run the command on a node that was a member, or restore a backup',
        },
      )
    const plan = await planRecovery(stopped, survived, rm)
    if (dryRun === true) return io.document(plan, () => planText(plan))
    // The question must not be asked without the plan, even under --quiet.
    if (io.flags.json === undefined && (yes === undefined || io.flags.quiet === undefined))
      io.stderr.write(`${planText(plan)}\n`)
    if (yes === undefined) await confirm(io, 'The other members lose their votes.')
    io.signal.throwIfAborted()
    const revoke = plan.revoked.map(({ peerId }) => peerId)
    const { number, kept } = await startGeneration({ ...stopped, tree: survived.state.tree, cause: 'recover', revoke })
    const document = { ...plan, generation: number, kept, warnings: planText(plan) }
    await io.document(document, () => printable(`cell ${plan.cell} is at generation ${number}; ${keptText(kept)}`))
    if (io.flags.json === undefined) advise(io, nextStepsText(plan, stopped.self.peerId))
  })
}

/** `kairos cell rejoin` */
export function rejoinCell(io: Io, { yes }: { yes?: true }): Promise<void> {
  return withStoppedCell(io, async (stopped) => {
    if (await isOnlyMember(stopped))
      throw new CodedError('E_MEMBER_LAST', 'this node is the only member of its cell, so there is no cell to rejoin', {
        hint: 'if the cell was recovered on another node, start both nodes first, so that this one learns of it',
      })
    if (yes === undefined)
      await confirm(io, 'This node gives up its copy of the cell’s state, and changes that only it has are lost.')
    const kept = await setAside(stopped.directory)
    const { cell } = stopped.self
    await io.document({ cell, kept: kept ?? null }, () =>
      printable(`this node joins cell ${cell} again at its next start; ${keptText(kept)}`),
    )
  })
}

async function isOnlyMember(stopped: StoppedCell): Promise<boolean> {
  if ((await readSuperseded(stopped.directory)) !== undefined) return false
  // Stores that cannot be read are a good reason to rejoin.
  const survived = await readSurvived(stopped).catch(() => undefined)
  const members = survived === undefined ? [] : standing(survived.state.tree)
  return members.length === 1 && members[0]?.peerId === stopped.self.peerId
}

function keptText(kept: string | undefined): string {
  return kept === undefined ? 'it had no stores to keep' : `the previous stores are kept in ${kept}`
}

import { hasRoster, sleeps } from '../../../../consensus/cell-state/index.ts'
import { command, suggest } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { confirm } from '../../../base/cli/confirm.ts'
import { advise, type Io } from '../../../base/cli/io.ts'
import { printable } from '../../../base/cli/text.ts'
import { writeSleeps } from '../../membership/index.ts'
import { departureOf, hasLeft } from '../members/departed.ts'
import { setAside } from './directory-swap.ts'
import { Lookout } from './lookout.ts'
import { currentMembers, originOf } from '../members/membership-queries.ts'
import { identifyGeneration } from '../members/succession.ts'
import { planRecovery } from './recovery-plan.ts'
import { nextStepsText, planText } from './recovery-text.ts'
import { startGeneration } from './start-generation.ts'
import { openSurvived, withStoppedCell, type StoppedCell, type SurvivingState } from './stopped-cell.ts'
import { readSuperseded } from './superseded.ts'
import { markYielded } from './yielded.ts'

export interface RecoverFlags {
  yes?: true
  dryRun?: true
  rm?: string[]
  /** The peer ids of those in `rm` that are stolen. */
  stolen?: string[]
  /** Whether `kairos recover` has planned this, and so has already judged who runs. */
  isDiagnosed?: true
}

/** `kairos cell recover` */
export function recoverCell(io: Io, flags: RecoverFlags): Promise<void> {
  return withStoppedCell(io, async (stopped) => {
    const survived = await openSurvived(stopped)
    if (survived === undefined)
      throw new CodedError(
        'E_CELL_NO_STATE',
        'this node has no copy of its cell’s state, so it cannot recover the cell',
        {
          hint: 'run the command on a node that was a member, or restore a backup',
        },
      )
    await recoverFrom(io, stopped, survived, flags).finally(survived.close)
  })
}

/** A node whose departure is unfinished may be the last one. Only a stored state with every committed entry shows that. */
function mayHaveLeft({ state, stored, unconfirmed }: SurvivingState, stopped: StoppedCell): boolean {
  const departure = departureOf(state.tree, stopped)
  if (departure === undefined) return false
  const isCurrent = stored.applied.index + unconfirmed === state.applied.index
  return departure === 'invited again' || !isCurrent || departureOf(stored.tree, stopped) === 'left'
}

async function recoverFrom(io: Io, stopped: StoppedCell, survived: SurvivingState, flags: RecoverFlags): Promise<void> {
  const { yes, dryRun, rm = [], stolen = [] } = flags
  if (mayHaveLeft(survived, stopped))
    throw hasLeft(stopped.self.cell, 'cannot continue that cell; recover it on a member, or restore a backup')
  const plan = await planRecovery(stopped, survived, rm)
  const lookout = flags.isDiagnosed ? 'diagnosed' : await createLookout(io, stopped, survived)
  // A dry run helps to choose among survivors, and nobody should be asked about a recovery that is then refused.
  if (dryRun === undefined && lookout !== 'diagnosed') await lookout.requireSilence('recover')
  if (dryRun === true) return io.document(plan, () => planText(plan))
  // The question must not be asked without the plan, even under --quiet.
  if (io.flags.json === undefined && (yes === undefined || io.flags.quiet === undefined))
    io.stderr.write(`${planText(plan)}\n`)
  if (yes === undefined) await confirm(io, 'The other members lose their votes.')
  io.signal.throwIfAborted()
  const revoke = plan.revoked.map(({ peerId }) => peerId)
  const source = { tree: survived.state.tree, committed: survived.committed.tree, beforeSwap: survived.close }
  const { number, kept } = await startGeneration({
    ...stopped,
    ...source,
    origin: originOf(stopped),
    lookout,
    cause: 'recover',
    revoke,
    stolen,
  })
  const document = { ...plan, generation: number, kept, warnings: planText(plan) }
  await io.document(document, () => printable(`cell ${plan.cell} is at generation ${number}; ${keptText(kept)}`))
  if (io.flags.json === undefined) advise(io, nextStepsText(plan, stopped.self.peerId))
}

export async function createLookout(io: Io, stopped: StoppedCell, { state }: SurvivingState): Promise<Lookout> {
  const lookout = new Lookout(stopped.genesis, io.signal, [stopped.self.peerId])
  lookout.addMembers(state.tree)
  lookout.addAddresses(stopped.bootstrap)
  await lookout.addStored(stopped.data)
  return lookout
}

/** `kairos cell rejoin` */
export function rejoinCell(io: Io, { yes }: { yes?: true }, moveAway = setAside): Promise<void> {
  return withStoppedCell(io, async (stopped) => {
    const { isAlone, isLeft, slept, generation } = await lookBack(stopped)
    if (isLeft) throw hasLeft(stopped.self.cell, 'needs a new ticket')
    // A trial gives the stores back if no cell answers.
    if (isAlone && moveAway === setAside)
      throw new CodedError('E_MEMBER_LAST', 'this node is the only member of its cell, so there is no cell to rejoin', {
        hint: suggest`if the cell was recovered on another node, start both nodes, and run ${command('recover', ['--keep', 'NODE'], { if: 'chosen' })} here`,
      })
    if (yes === undefined)
      await confirm(
        io,
        'This node gives up its copy of the cell’s state, and exports only the differing pins, names and keys that it can read.',
      )
    if (slept) await writeSleeps(stopped, true)
    if (generation !== undefined) await markYielded(stopped.directory, generation)
    const kept = await moveAway(stopped.directory)
    const { cell } = stopped.self
    await io.document({ cell, kept: kept ?? null }, () =>
      printable(`this node joins cell ${cell} again at its next start; ${keptText(kept)}`),
    )
  })
}

/** Reads what the state that is about to be set aside says of this node. */
async function lookBack(
  stopped: StoppedCell,
): Promise<{ isAlone?: boolean; isLeft?: boolean; slept?: boolean; generation?: string }> {
  const isSuperseded = (await readSuperseded(stopped.directory)) !== undefined
  // Stores that cannot be read are a good reason to rejoin.
  const survived = await openSurvived(stopped).catch(() => undefined)
  try {
    if (survived === undefined) return {}
    const [{ tree }, { peerId }] = [survived.state, stopped.self]
    return {
      isAlone:
        !isSuperseded &&
        currentMembers(tree)
          .map((member) => member.peerId)
          .join() === peerId,
      isLeft: hasRoster(tree) && ![undefined, 'invited again'].includes(departureOf(tree, stopped)),
      slept: sleeps(tree, peerId),
      generation: identifyGeneration(tree),
    }
  } catch {
    return {}
  } finally {
    await survived?.close()
  }
}

function keptText(kept: string | undefined): string {
  return kept === undefined ? 'it had no stores to keep' : `the previous stores are kept in ${kept}`
}

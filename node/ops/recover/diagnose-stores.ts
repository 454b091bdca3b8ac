// Decides what to do about stores that are not in their place.
import { hintOf, kairos, RESTORE, suggest } from '../../../protocols/shared/advice.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { planOf, sentence, type Plan, type Request, type StoppedFacts } from './plan.ts'

const CONTENT = `The content that only this node had. It fetches the rest from other nodes, and ${kairos('restore FILE')} brings back that of a backup.`
const CELL = `This node’s copy of the cell’s state, which it fetches from the other members. If it is the only full node, it begins an empty cell and may delete the content of its former pins, so run ${kairos('restore FILE')} before you start it.`

const RESTORE_FIRST = suggest`If this is the only full node of its cell and you have a backup, first run ${{ ...RESTORE, if: 'last' }}.`

/** By the first part of a store's name. */
export const LOSSES = {
  db: 'Bans, the addresses of peers, and the local data of features, such as named signals, roll-ups and readings that were not handed in. A light node or a witness must pin its own content again.',
  cell: CELL,
  mesh: 'Epochs that no other node has. A validator does not vote on the next epoch.',
  memory: 'The history of this node, unless a witness or another full node keeps it.',
  blocks: CONTENT,
  folders: 'What this device knew of its folders. It compares all their files again.',
  update: 'The releases that this node has installed, and its trust in their root.',
}
const OTHER_LOSS = 'Indexes, working copies or libraries, which the node makes again or asks you to install.'

/** An absence is no evidence of a loss, so under `--yes` a store is given up only if it is named. */
export function newStoresPlan(
  { fault, missing = [], copies = [] }: StoppedFacts,
  { newStores, isAttended }: Request,
): Plan {
  const isNamed = missing.every((name) => newStores.includes(name))
  if (!isNamed && (!isAttended || newStores.length > 0))
    throw new CodedError(fault.code, fault.message, { hint: hintOf(fault) })
  const gone = missing.filter((name) => !copies.includes(name))
  const text = [
    gone.length > 0 &&
      `Give up the ${gone.length === 1 ? 'store' : 'stores'} ${gone.join(', ')}, so that the node goes on without that data.`,
    copies.length > 0 && `Continue with the earlier copy of ${copies.join(', ')}, and keep what it holds.`,
    'If a drive is just not mounted, mount it instead.',
  ]
    .filter(Boolean)
    .join(' ')
  const lossOf = (name: string): string =>
    copies.includes(name)
      ? `What the node has stored in ${name} since that copy was left behind, unless other nodes have it.`
      : (LOSSES[name.split('/')[0] as keyof typeof LOSSES] ?? OTHER_LOSS)
  return planOf({
    problems: [sentence(fault.message)],
    steps: [{ kind: 'new-stores', names: missing, text }],
    losses: [...new Set(missing.map(lossOf))],
    advice: [
      ...(gone.some((name) => /^(cell|blocks)\b/.test(name)) ? [RESTORE_FIRST] : []),
      `When the node runs, ${kairos('doctor')} says whether anything else is needed.`,
    ],
  })
}

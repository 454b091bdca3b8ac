import { kairos } from '../../../../protocols/shared/advice.ts'
import { list, printable, table } from '../../../base/cli/text.ts'
import type { UpdateDocument } from './routes.ts'

type Rollout = NonNullable<UpdateDocument['rollout']>
type Member = Rollout['members'][number]

const STEP_WORDS: Record<Member['step'], string> = {
  fetching: 'does not have the release yet',
  staged: 'has the release, and runs the earlier program',
  trying: 'restarts with the release',
  passed: 'runs the release on trial',
  done: 'is up to date',
  failed: 'has failed',
}

export function stepText({ step, note, sleeps }: Member, { state }: Pick<Rollout, 'state'>): string {
  if (sleeps && step === 'fetching' && note === null) return 'sleeps, and installs the release once it is confirmed'
  // A member reports the end of its trial a moment after the confirmation, or when it is back.
  const words = step === 'passed' && state === 'confirmed' ? 'has passed, and will keep the release' : STEP_WORDS[step]
  return printable(`${words}${note === null ? '' : `: ${note}`}`)
}

function applianceAdvice(image: string): string {
  return (
    `an update replaces the whole system and restarts the machine. Build ${image} with \`npm run build:image\`, ` +
    `sign it with \`npm run release -- --image FILE\`, and run ${kairos('update apply CID')}`
  )
}

export function updateText(
  { running, root, newestRoot, obstacle, image, follow, rollout }: UpdateDocument,
  width: number | undefined,
): string {
  const source = running.cid === null ? 'as installed' : running.cid
  const pairs: [string, string][] = [
    ['running', `${running.version}${running.isOnTrial ? ' on trial' : ''}, ${source}`],
    [
      'root',
      root === null
        ? `none; choose one with ${kairos('update trust root.json')}`
        : `${root.digest}, version ${root.version}`,
    ],
  ]
  if (newestRoot) pairs.push(['keys', `those of version ${newestRoot.version}, until ${newestRoot.expires}`])
  if (obstacle !== null) pairs.push(['by hand', obstacle])
  else if (image !== null) pairs.push(['appliance', applianceAdvice(image)])
  if (follow !== null) pairs.push(['follows', `${follow.resolution}${follow.note === null ? '' : `: ${follow.note}`}`])
  if (rollout !== null) pairs.push(['update', `${rollout.version} ${rollout.state}, ${rollout.cid}`])
  if (rollout?.expires != null) pairs.push(['expires', rollout.expires])
  if (rollout?.state === 'halted') pairs.push(['halted at', rollout.reason ?? ''])
  if (rollout?.confirmsAt != null) pairs.push(['confirms', rollout.confirmsAt])
  const head = list(
    pairs.map(([label, value]) => [label, printable(value)]),
    width,
  )
  if (rollout === null) return head
  const rows = rollout.members.map((member) => [printable(member.name), stepText(member, rollout)])
  return `${head.trimEnd()}\n\n${table(['MEMBER', 'STATE'], rows)}`
}

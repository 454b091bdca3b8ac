import { Option } from 'commander'
import { createClient } from '../../../base/cli/client.ts'
import { confirm } from '../../../base/cli/confirm.ts'
import { advise, type Io } from '../../../base/cli/io.ts'
import { durationArgument, examples, type Register } from '../../../base/cli/program.ts'
import { printable } from '../../../base/cli/text.ts'
import { spelled } from '../../../base/cli/typed-words.ts'
import { agreeToReplacement, cancelReplacement, replaceMember, type ReplaceDocument } from './routes.ts'
import { cancelText, consentText, describeSignals, lossesText, progressText, stepsText } from './text.ts'

interface Flags {
  yes?: true
  lost?: true
  dryRun?: true
  agree?: true
  cancel?: true
  for?: number
}

export const register: Register = (members, io) => {
  const command = spelled(members.command('replace <peer>'), { expiresInSeconds: '--for', acceptLoss: '--yes' })
    .description('print a ticket for a new machine that takes over from a member (peer id or name) and revokes it')
    .option('-y, --yes', 'do not ask if the member does not answer')
    .option('--lost', 'the same as --yes: give up what only the member has')
    .option('--dry-run', 'only show what would be lost, or how far the replacement has got')
    .option('--for <duration>', 'the ticket expires after this long; one day by default', durationArgument)
    .addOption(
      new Option('--agree', 'on the member itself: let the successor have its folders, signals and rights').conflicts([
        'dryRun',
        'for',
        'cancel',
      ]),
    )
    .addOption(new Option('--cancel', 'end the replacement, and keep the member').conflicts(['dryRun', 'for']))
    .action((peer: string, flags: Flags) => (flags.agree ? agree : flags.cancel ? cancel : replace)(io, peer, flags))
  examples(
    command,
    'kairos member replace alpha-2',
    'kairos member replace alpha-2 --dry-run',
    'kairos member replace alpha-2 --cancel',
  )
}

async function agree(io: Io, peer: string): Promise<void> {
  const document = await createClient(io).ask(agreeToReplacement, { peer })
  await io.document(document, () => consentText(document))
}

async function cancel(io: Io, peer: string): Promise<void> {
  const document = await createClient(io).ask(cancelReplacement, { peer })
  await io.document(document, () => cancelText(document))
}

async function replace(io: Io, peer: string, flags: Flags): Promise<void> {
  const client = createClient(io)
  const lifetime = flags.for === undefined ? {} : { expiresInSeconds: Math.ceil(flags.for) }
  const plan = await client.ask(replaceMember, { peer, ...lifetime, dryRun: true })
  if (flags.dryRun) return io.document(plan, () => planText(plan))
  if (plan.losses !== null) {
    const listed = lossesText(plan.name, plan.losses, plan.rights)
    // Whoever is asked must see the list, even with --quiet.
    if (flags.yes ?? flags.lost) io.note(listed)
    else {
      io.stderr.write(`${listed}\n`)
      await confirm(io, `The successor will revoke ${printable(plan.name)} for good.`)
    }
  }
  const document = await client.ask(replaceMember, { peer: plan.peerId, ...lifetime, acceptLoss: plan.losses !== null })
  if (document.ticket !== null) io.note(stepsText(document))
  await io.document(document, () => document.ticket ?? progressText(document))
  if (document.warning !== undefined) advise(io, `${document.warning.message}\n${document.warning.remedy}`)
}

function planText(plan: ReplaceDocument): string {
  return [
    ...(plan.waiting === '' ? [] : [progressText(plan)]),
    plan.losses === null
      ? printable(`${plan.name} is running, so it can hand over ${plan.signals ? 'all that it has' : 'its data'}`)
      : lossesText(plan.name, plan.losses, plan.rights),
    ...describeSignals(plan).map(printable),
  ].join('\n')
}

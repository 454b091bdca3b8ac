import { Option } from 'commander'
import { elsewhere, formatCommand, kairos } from '../../../../protocols/shared/advice.ts'
import { registerTickets } from './cli-tickets.ts'
import { inviteMember, type InviteDocument } from '../routes.ts'
import { LINK_PREFIX } from '../../../../protocols/admission/constants.ts'
import type { Right, Role } from '../../../../protocols/admission/types.ts'
import { limitText } from '../../../base/host/member-limit.ts'
import { createClient } from '../../../base/cli/client.ts'
import { advise, forThisNode, type Io } from '../../../base/cli/io.ts'
import { makeOffer } from '../offer-space.ts'
import { spelled } from '../../../base/cli/typed-words.ts'
import { countArgument, durationArgument, examples, type Register } from '../../../base/cli/program.ts'
import { readText } from '../../../base/cli/read-text.ts'
import { counted, printable, someOf } from '../../../base/cli/text.ts'

const MAX_ROOTS_BYTES = 262_144

interface Flags {
  role: Role
  cell?: string
  operator?: string
  weight?: number
  rights?: Right[]
  allow?: string[]
  folder?: string
  link?: true
  phone?: true
  sleeps?: true
  as?: 'owner' | 'writer' | 'reader'
  for?: number
  uses?: number
  requireTpm?: string
}

export const register: Register = (program, io) => {
  const command = program
    .command('invite')
    .description('create a ticket that lets another node join the mesh; list or void tickets')
    .addOption(
      new Option('--role <role>', 'the role of the new node')
        .choices(['full', 'light', 'witness', 'relay'])
        .default('full'),
    )
    .option('--operator <name>', 'invite another owner, who gets a cell of this name and a vote')
    .option('--weight <n>', 'the weight of that vote; 0 suits a friend who only keeps copies', countArgument(0))
    .option('--sleeps', 'the full node may be off at any time, like a laptop: it keeps copies, but gets no vote')
    .option('--cell <cell>', 'the cell of the new node; by default this node’s cell')
    .addOption(new Option('--rights <rights...>', 'the rights of the new node').choices(['issue', 'found']))
    .option('--allow <rights...>', 'a light node’s rights: `default`, ACTION, ACTION:PREFIX, or `all` for no limit')
    .addOption(
      new Option('--folder <folder>', 'invite a light node that is limited to this folder').implies({ role: 'light' }),
    )
    .addOption(
      new Option('--as <role>', 'its role in the folder; writer by default').choices(['owner', 'writer', 'reader']),
    )
    .addOption(
      new Option('--link', 'print a link that the desktop application opens; it invites a light node').implies({
        role: 'light',
      }),
    )
    .addOption(new Option('--phone', 'show a QR code with which a phone opens the folder').conflicts('link'))
    .option('--require-tpm <roots>', 'admit only machines whose TPM is certified by an authority in this PEM file')
    .option('--for <duration>', 'the ticket expires after this long; one day by default', durationArgument)
    .option('--uses <n>', 'how many nodes may use the ticket; 1 by default', countArgument(1))
    .action(async ({ for: seconds, link, ...flags }: Flags) => {
      // A person's computer keeps its one key, so it must be able to sync the folders that are shared with it later.
      if (link && flags.folder !== undefined) flags.allow = ['folder.sync', ...(flags.allow ?? [])]
      if (flags.requireTpm !== undefined) flags.requireTpm = await readText(io, flags.requireTpm, MAX_ROOTS_BYTES)
      const request = { ...flags, ...(seconds === undefined ? {} : { expiresInSeconds: Math.ceil(seconds) }) }
      const invite = () => createClient(io).ask(inviteMember, request)
      const document = await invite().catch(async (error: unknown) =>
        (await import('./cli-phone.ts')).offerHttps(io, error).then(invite),
      )
      if (flags.phone) return (await import('./cli-phone.ts')).showPhoneCode(io, document)
      await announce(io, document, link === true)
    })
  spelled(command, { expiresInSeconds: '--for' })
  examples(
    command,
    'kairos invite --sleeps',
    'kairos invite --operator beta',
    'kairos invite --operator friend --weight 0',
    'kairos invite --role light',
    'kairos invite --role light --allow signal.write:hall',
    'kairos invite --role light --allow default kv.read:config/',
    'kairos invite --folder photos --as reader',
    'kairos invite --folder photos --phone',
    'kairos invite --link',
    'kairos invite --require-tpm roots.pem',
    'kairos invite --role full --for 2h --uses 3',
  )
  registerTickets(command, io)
}

async function announce(io: Io, document: InviteDocument, link: boolean): Promise<void> {
  const { ticket, id, role, cell, uses, allow, sleeps, expires } = document
  const nodes = document.operator ? `${cell} as an operator` : `${counted(uses, `${role} node`)} to the cell ${cell}`
  const terms = `${allow === undefined ? '' : `, limited to ${limitText(allow)},`}${sleeps ? ', without a vote,' : ''}`
  io.note(printable(`The ticket ${id} admits ${nodes}${terms} until ${expires.slice(0, 19)}Z:`))
  await io.document(document, () => (link ? (document.link ?? LINK_PREFIX + ticket) : ticket))
  for (const sentence of describeSeat(document)) io.note(printable(sentence))
  // A notice of consent is also printed with `-q`.
  for (const sentence of document.operator ? await makeOffer(io) : []) io.stderr.write(`${forThisNode(io, sentence)}\n`)
  // Most meshes stay on one LAN, so that deserves one line. `join` explains it to whoever is elsewhere.
  const isOnLan = document.lanOnly === true
  if (isOnLan) io.note('The ticket works on this LAN or VPN.')
  if (document.leftOut !== undefined) advise(io, describeLeftOut(document.leftOut))
  for (const advice of [document.twoVoters, isOnLan ? undefined : document.warning])
    if (advice !== undefined) advise(io, `${advice.message}\n${advice.remedy}`)
  if (!link) io.note(`Next, on the new machine: ${formatCommand(elsewhere('up', ['TICKET']), '')}`)
}

function describeSeat({ operator, cell }: InviteDocument): string[] {
  if (operator === undefined) return []
  const { weight, share, isNeeded, awaited } = operator
  const vote = weight === 0 ? 'no vote' : `a vote: ${Math.round(100 * share)} % of the power`
  const need = isNeeded
    ? `While the machines of ${cell} are off, the chain halts: votes and T_global wait, and the other owners’ files and shares keep working. For a friend who only keeps copies, add --weight 0.`
    : `The chain goes on while the machines of ${cell} are off${weight === 0 ? '' : ', as long as over two thirds of the power are on'}.`
  const others = `Once ${cell} has joined, ${kairos('status')} asks ${someOf(awaited)} to vote on the admission.`
  return [`The ticket gives ${cell} ${vote}. ${need}`, ...(awaited.length > 0 ? [others] : [])]
}

function describeLeftOut(leftOut: NonNullable<InviteDocument['leftOut']>): string {
  const hosts = leftOut.map(
    (one) => `${one.address.split('/')[2]}${one.interface === null ? '' : ` (${one.interface})`}`,
  )
  return (
    `The ticket has no room for ${printable(someOf([...new Set(hosts)]))}.\n` +
    `A machine that reaches this node only there must add --at ADDRESS, as ${kairos('help join')} shows.`
  )
}

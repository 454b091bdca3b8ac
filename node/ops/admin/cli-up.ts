import type { Command, Option } from 'commander'
import { elsewhere, kairos, suggest } from '../../../protocols/shared/advice.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { createClient } from '../../base/cli/client.ts'
import { forThisNode, programOfThisNode, type Io } from '../../base/cli/io.ts'
import { examples, type Register } from '../../base/cli/program.ts'
import { placeOf } from '../../base/cli/service-place.ts'
import { printable, shellWord } from '../../base/cli/text.ts'
import { EXIT } from '../../base/host/error-kinds.ts'
import { showId } from '../../base/http/identity-routes.ts'
import { makeOffer, setUp, setUpOptions, widestScope, type SetUpFlags } from '../../mesh/membership/index.ts'
import { showStatus } from '../status/index.ts'
import { awaitReady, bringUp, refuseSecondNode } from './bring-up.ts'
import { describeUp, type UpDocument } from './up-text.ts'

type Flags = SetUpFlags & { service: boolean }

export const register: Register = async (program, io) => {
  const command = program
    .command('up')
    .description('create a mesh or join one, start the node as a service, and wait until it is ready')
    .argument('[ticket...]', `a ticket or link from ${kairos('invite')}; without one, a new node creates a mesh`)
    .option('--no-service', `run the node in the background until ${kairos('stop')} or the next boot`)
  const { ofInit, ofJoin } = await setUpOptions(io)
  const options = [...ofJoin, ...ofInit.filter((option) => !isAmong(option, ofJoin))]
  for (const option of options) command.addOption(option)
  // There are several parts if a ticket was pasted with line breaks and without quotes.
  command.action(async (parts: string[], flags: Flags) => {
    parts.push(...takeTicket(flags.listen), ...takeTicket(flags.at))
    const ticket = parts.length === 0 ? undefined : parts.join(' ')
    const typed = options.filter((option) => isTyped(command, option))
    requireFitting(typed, ticket === undefined ? ofInit : ofJoin, ticket !== undefined)
    await up(io, ticket, flags, typed)
  })
  examples(command, 'kairos up', 'kairos up kairos1…', 'kairos up --name desk --no-service')
}

/** A list of addresses takes all words that follow it, and so also a ticket at the end of the line. */
function takeTicket(addresses: string[] = []): string[] {
  const start = addresses.findIndex((word, at) => at > 0 && /kairos(1|:)/i.test(word) && !word.startsWith('/'))
  return start < 0 ? [] : addresses.splice(start)
}

const isAmong = (option: Option, others: readonly Option[]): boolean => others.some(({ long }) => long === option.long)

const isTyped = (command: Command, option: Option): boolean =>
  command.getOptionValueSource(option.attributeName()) === 'cli'

function requireFitting(typed: readonly Option[], allowed: readonly Option[], hasTicket: boolean): void {
  const flag = typed.find((option) => !isAmong(option, allowed))?.long
  if (flag === undefined) return
  throw hasTicket
    ? new CodedError('E_USAGE', `${flag} applies only to a new mesh, but a ticket joins an existing one`, {
        hint: suggest`leave out the flag; ${elsewhere('invite')} chooses the role and the cell of a new node`,
      })
    : new CodedError('E_USAGE', `${flag} needs a ticket`, { hint: `run ${kairos('up TICKET')}` })
}

async function up(io: Io, ticket: string | undefined, flags: Flags, typed: Option[]): Promise<void> {
  const place = placeOf(io)
  if (!flags.dryRun && !flags.founder) await refuseSecondNode(place)
  const made = await setUp(io, ticket, flags, typed)
  if (made === undefined) return
  const { isNewOperator, ...outcome } = made
  const { advice, ...running } = await bringUp(io, place, flags.service)
  if (isNewOperator) advice.push(...(await makeOffer(io)))
  const client = createClient(io)
  const { reasons, admission } = await awaitReady(io, async () => {
    const status = await client.ask(showStatus)
    if (status.isRemoved && ticket !== undefined && made.outcome === 'existing') throw wasRemoved(place.paths.root)
    return status
  })
  const { peerId, name, role, cell, meshId, addresses } = await client.ask(showId)
  const document: UpDocument = {
    ...outcome,
    peerId,
    name,
    role,
    cell,
    meshId,
    ...running,
    ready: reasons.length === 0,
    reasons,
    ...(admission && { admission }),
    scope: widestScope(addresses.filter((address) => !address.includes('/p2p-circuit'))) ?? null,
    api: await client.url(),
    path: place.paths.root,
  }
  if (!document.ready && admission === undefined) io.exitCode = EXIT.unhealthy
  const lines = describeUp(document, advice, programOfThisNode(io)).map((line) => printable(forThisNode(io, line)))
  await io.document(document, () => lines.join('\n'))
  if (io.flags.json) for (const sentence of advice) io.note(sentence)
}

function wasRemoved(root: string): CodedError {
  return new CodedError(
    'E_ALREADY_MEMBER',
    'this machine’s node was removed from the mesh, and a ticket cannot bring it back',
    {
      hint: `run ${kairos('stop')}, move ${shellWord(root)} away, and repeat this command; the ticket has not been used`,
    },
  )
}

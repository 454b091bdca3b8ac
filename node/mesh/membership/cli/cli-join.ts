import { kairos } from '../../../../protocols/shared/advice.ts'
import { limitText } from '../../../base/host/member-limit.ts'
import { advise, type Io } from '../../../base/cli/io.ts'
import { examples, type Register } from '../../../base/cli/program.ts'
import { choosesAddresses, profileOption, profileSettings, type ProfileFlags } from '../profiles.ts'
import { list } from '../../../base/cli/text.ts'
import { tpmOption } from '../../../base/tpm/options.ts'
import type { Workplace } from '../../../base/cli/workplace.ts'
import type { JoiningTpm } from '../join-attempt.ts'

export interface JoinFlags extends ProfileFlags {
  name?: string
  at?: string[]
  dryRun?: true
  tpm?: string
}

export const register: Register = (program, io) => {
  const command = program
    .command('join <ticket...>')
    .description('join a mesh with a ticket or link; a node that the ticket names must be running')
    .option('--name <name>', 'name of this node; by default the host name')
    .option(
      '--listen <address...>',
      'multiaddrs to listen on; by default all addresses, or loopback for a loopback ticket',
    )
    .option(
      '--at <address...>',
      'multiaddrs (with /p2p/) of other full nodes of the cell that have the rights of the ticket’s signer',
    )
    .addOption(profileOption())
    .addOption(tpmOption(`use this TPM if the ticket requires one, and for ${kairos('attest')}`))
    .option('--dry-run', 'only show who has made the ticket, and what it grants')
    // There are several parts if a ticket was pasted with line breaks and without quotes.
    .action((parts: string[], flags: JoinFlags) => (flags.dryRun ? preview : join)(io, parts.join(' '), flags))
  examples(command, 'kairos join kairos1…', 'kairos join kairos1… --at /ip4/192.0.2.7/tcp/18789/p2p/12D3KooW…')
}

export async function preview(io: Io, pasted: string): Promise<void> {
  const { previewOf, previewText } = await import('../preview.ts')
  const { resolvePaths } = await import('../../../base/config/paths.ts')
  const document = await previewOf(pasted, resolvePaths({ path: io.flags.path, env: io.env }), Date.now())
  await io.document(document, () => previewText(document))
}

async function joiningTpm(io: Io, name: string | undefined, peerId: string): Promise<JoiningTpm> {
  if (name === undefined) throw (await import('../../../../protocols/admission/index.ts')).refuse('E_TPM_REQUIRED')
  const { answerChallenge, identify } = await import('../../../base/tpm/prover.ts')
  return {
    evidence: await identify(name, io.signal),
    answer: (challenge, signal) => answerChallenge(name, peerId, challenge, signal),
  }
}

async function join(io: Io, pasted: string, flags: JoinFlags): Promise<void> {
  const { parseTicket } = await import('../../../../protocols/admission/index.ts')
  const { atWorkplace } = await import('../../../base/cli/workplace.ts')
  const { readPeerAddress } = await import('../../network/index.ts')
  const ticket = (await import('../invitation.ts')).ticketIn(pasted)
  // A ticket or an address that cannot be read must leave no directory behind.
  parseTicket(ticket)
  for (const address of flags.at ?? []) readPeerAddress(address)
  const { document, opensUp } = await atWorkplace(io, (place) => joinMesh(io, place, ticket, flags))
  const { peerId, name, role, cell, allow, meshId, meshName } = document
  await io.document(document, () =>
    list([
      ['mesh', `${meshName} ${meshId}`],
      ['node', `${name}, ${role} of cell ${cell}${allow === undefined ? '' : `, limited to ${limitText(allow)}`}`],
      ['peer', peerId],
    ]),
  )
  if (opensUp) io.note('The node will listen on port 18789 of all addresses. Only members can connect to it.')
  advise(io, `next: ${kairos('up', '')}`)
}

/** @param settings - by dotted key; they override those of the flags */
export async function joinMesh(
  io: Io,
  place: Workplace,
  ticket: string,
  flags: JoinFlags,
  settings: Record<string, string> = {},
) {
  const { checkpointOf, isForSleeper, meshIdOf, parseTicket } = await import('../../../../protocols/admission/index.ts')
  const { isLoopbackOnly, redeemTicket } = await import('../join.ts')
  const { leftoverStores, writeMembership, writeSleeps, writeTicketCheckpoint } = await import('../files.ts')
  const setup = await import('../setup.ts')
  const { writeConfig } = await import('../../../base/config/node-config.ts')
  const { readPeerAddress } = await import('../../network/index.ts')
  const { openNodeKey, passphraseFrom } = await import('../../../base/sealing/node-key.ts')
  const parsed = parseTicket(ticket)
  const { mesh, role, cell, allow } = parsed
  const at = (flags.at ?? []).map(readPeerAddress)
  await setup.requireFree(place, (files) => meshIdOf(files.genesis) === mesh)
  const isChosen = choosesAddresses(flags) || (await setup.isConfigured(place, 'network.listen'))
  // A node whose mesh spans machines must listen beyond loopback, or its neighbours could not dial it.
  const opensUp = !isChosen && !isLoopbackOnly(parsed, at)
  const wanted = {
    ...profileSettings(opensUp ? { profile: [...(flags.profile ?? []), 'server'] } : flags),
    ...settings,
    name: flags.name,
    'node.role': role,
    'node.cell': cell,
    'attest.tpm': flags.tpm,
  }
  const { config, changes } = await setup.planConfig(place, wanted)
  const peerId = await setup.ensureKey(place)
  const key = await openNodeKey(place.paths.key, passphraseFrom(io))
  const { name } = config
  const transports = config.security.transport === 'tls' ? (['tls', 'noise'] as const) : (['noise', 'tls'] as const)
  const tpm = parsed.tpm === undefined ? undefined : await joiningTpm(io, flags.tpm, peerId)
  const redeeming = redeemTicket({ privateKey: key, name, ticket, transports, at, tpm, signal: io.signal })
  const joined = await io.waitFor('the inviting node to answer', redeeming)
  const { genesis, chain } = joined
  const bootstrap = [...new Set([...config.network.bootstrap, ...joined.bootstrap])]
  // Write the configuration first, because the membership files mark the join as complete.
  const shared = await setup.meshSettings(place, joined)
  await writeConfig(place, { ...changes, ...shared.changes, 'network.bootstrap': bootstrap.join(',') })
  const leftovers = await leftoverStores(place.paths, mesh)
  await writeTicketCheckpoint(place.paths, checkpointOf(parsed))
  await writeSleeps(place.paths, isForSleeper(parsed))
  await writeMembership(place.paths, { genesis, chain })
  const document = { peerId, name, role, cell, ...(allow && { allow }), meshId: mesh, meshName: genesis.name }
  for (const note of shared.notes) io.note(note)
  if (leftovers.length > 0)
    io.note(
      `The node will not start with the stores of its former mesh, which hold its pins and keys. First move these away: ${leftovers.join(', ')}`,
    )
  return { document, opensUp }
}

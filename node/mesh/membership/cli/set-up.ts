// The first half of `kairos up`: it does what `init` or `join` does, unless the directory has its node already.
import { existsSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { Command, type Option } from 'commander'
import { founderOf, meshIdOf, parseGenesis, parseTicket, type Role } from '../../../../protocols/admission/index.ts'
import { elsewhere, kairos, suggest } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import type { Io } from '../../../base/cli/io.ts'
import { shellWord } from '../../../base/cli/text.ts'
import { atWorkplace, type Workplace } from '../../../base/cli/workplace.ts'
import { loadConfig, writeConfig } from '../../../base/config/node-config.ts'
import { resolvePaths } from '../../../base/config/paths.ts'
import { readOptional, writeFileDurable } from '../../../base/storage/files.ts'
import { lockHolder } from '../../../base/storage/lock.ts'
import { readText } from '../../../base/storage/text-file.ts'
import { readMembership, type MembershipFiles } from '../files.ts'
import { ticketIn } from '../invitation.ts'
import { choosesAddresses, profileSettings } from '../profiles.ts'
import { isConfigured } from '../setup.ts'
import { createNode, init, register as registerInit, type InitFlags } from './cli-init.ts'
import { joinMesh, preview, register as registerJoin, type JoinFlags } from './cli-join.ts'
import { choosePorts } from './free-ports.ts'

export type SetUpFlags = InitFlags & JoinFlags

/** What became of the directory. It is undefined after `--founder` and `--dry-run`, which leave nothing to start. */
export type SetUp =
  | { outcome: 'created' | 'joined' | 'existing'; meshName: string; isNewOperator?: boolean }
  | undefined

/** Holds the ticket and the flags of a join until it has ended, so that a bare `kairos up` founds no mesh in its place. */
const UNFINISHED_JOIN = 'joining'
/** An existing node is compared with these flags, or takes them. All others only describe a new node. */
const CHECKED_FLAGS = new Set(['name', 'role', 'cell', 'genesis', 'listen', 'profile'])

/** Returns the flags of `init` and of `join`, as those verbs define them. */
export async function setUpOptions(io: Io): Promise<{ ofInit: readonly Option[]; ofJoin: readonly Option[] }> {
  const program = new Command()
  await registerInit(program, io)
  await registerJoin(program, io)
  const [ofInit, ofJoin] = program.commands.map(({ options }) => options)
  return { ofInit: ofInit!, ofJoin: ofJoin! }
}

/**
 * @param typed - the flags of `setUpOptions` that were typed
 * @throws {CodedError} E_ALREADY_MEMBER if the ticket or a flag describes another node than the existing one
 */
export async function setUp(io: Io, pasted: string | undefined, flags: SetUpFlags, typed: Option[]): Promise<SetUp> {
  if (flags.dryRun) return void (await preview(io, pasted!))
  if (flags.founder) return void (await atWorkplace(io, (place) => init(io, place, flags)))
  const here = { paths: resolvePaths({ path: io.flags.path, env: io.env }), env: io.env }
  const ticket = pasted === undefined ? undefined : ticketIn(pasted)
  // A text that is no ticket must leave nothing behind.
  if (ticket !== undefined) parseTicket(ticket)
  const files = await readMembership(here.paths)
  if (files === undefined) return atWorkplace(io, (place) => makeNode(io, place, ticket, flags))
  // A join that was killed at its very end has left its ticket, which may admit further nodes.
  await rm(join(here.paths.root, UNFINISHED_JOIN), { force: true })
  await requireSame(here, files, ticket, flags)
  await adjustSettings(io, here, files, flags)
  const unused = typed.filter((option) => !CHECKED_FLAGS.has(option.attributeName())).map(({ long }) => long)
  if (unused.length > 0) io.note(`The node exists already, so this has no effect: ${unused.join(', ')}.`)
  return { outcome: 'existing', meshName: files.genesis.name }
}

async function makeNode(io: Io, place: Workplace, ticket: string | undefined, flags: SetUpFlags): Promise<SetUp> {
  // Another `kairos up` may have finished before this one took the lock.
  const files = await readMembership(place.paths)
  if (files !== undefined) {
    await requireSame(place, files, ticket, flags)
    return { outcome: 'existing', meshName: files.genesis.name }
  }
  const file = join(place.paths.root, UNFINISHED_JOIN)
  if (ticket !== undefined) {
    await writeFileDurable(file, JSON.stringify({ ticket, flags }))
    return finishJoin(io, place, ticket, flags).catch(async (error: unknown) => {
      if (!io.signal.aborted) await rm(file, { force: true })
      throw error
    })
  }
  const unfinished = await readOptional(file)
  if (unfinished === undefined) return found(io, place, flags)
  const earlier = JSON.parse(unfinished.toString()) as { ticket: string; flags: SetUpFlags }
  io.note(`An interrupted join is continued. To found a mesh instead, delete ${file}.`)
  return finishJoin(io, place, earlier.ticket, { ...earlier.flags, ...flags })
}

async function finishJoin(io: Io, place: Workplace, ticket: string, flags: SetUpFlags): Promise<SetUp> {
  const { isLoopbackOnly } = await import('../join.ts')
  const { readPeerAddress } = await import('../../network/index.ts')
  const isLocal = isLoopbackOnly(parseTicket(ticket), (flags.at ?? []).map(readPeerAddress))
  const { settings, notes } = await choosePorts(place, flags, isLocal)
  const { document } = await joinMesh(io, place, ticket, flags, settings)
  await rm(join(place.paths.root, UNFINISHED_JOIN), { force: true })
  for (const note of notes) io.note(note)
  const { cell, role, issuer, chain } = parseTicket(ticket)
  const inviter = chain.at(-1) ?? founderOf((await readMembership(place.paths))!.genesis, issuer)
  return { outcome: 'joined', meshName: document.meshName, isNewOperator: role === 'full' && inviter?.cell !== cell }
}

async function found(io: Io, place: Workplace, flags: SetUpFlags): Promise<SetUp> {
  const { paths, env } = place
  if (flags.genesis === undefined) {
    if (existsSync(join(paths.root, 'mesh')))
      throw new CodedError('E_MEMBERSHIP_MISSING', `the node in ${paths.root} has lost its file genesis`, {
        hint: `put the file back, or run ${kairos('up TICKET')} with a ticket of its mesh; for a new node, use another directory`,
      })
    requireFull(flags.role ?? (await loadConfig({ path: paths.config, env })).config.node.role)
  }
  const { settings, notes } = await choosePorts(place, flags, false)
  const { mesh } = await createNode(place, flags, settings)
  for (const note of notes) io.note(note)
  return { outcome: flags.genesis === undefined ? 'created' : 'joined', meshName: mesh!.name }
}

function requireFull(role: Role): void {
  if (role !== 'full')
    throw new CodedError('E_USAGE', `a ${role} node cannot found a mesh, so it needs a ticket`, {
      hint: suggest`run ${elsewhere('invite', ['--role', role])} on a member of the mesh, and then ${kairos('up TICKET')} here`,
    })
}

async function requireSame(
  { paths, env }: Workplace,
  { genesis }: MembershipFiles,
  ticket: string | undefined,
  flags: SetUpFlags,
): Promise<void> {
  const invited = ticket === undefined ? undefined : parseTicket(ticket)
  const adopted = flags.genesis === undefined ? undefined : meshIdOf(parseGenesis(await readText(flags.genesis)))
  const refuse = (what: string, remedy = ''): never => {
    throw new CodedError('E_ALREADY_MEMBER', `${what}, and ${kairos('up')} never replaces a node`, {
      hint: `${remedy}for a second node, name another directory with --path; to give this node up, run ${kairos('stop')} and move ${shellWord(paths.root)} away`,
    })
  }
  if ((invited?.mesh ?? adopted ?? meshIdOf(genesis)) !== meshIdOf(genesis))
    refuse(`this machine has a node of another mesh, which is called ${genesis.name}`)
  const { name, role = invited?.role, cell = invited?.cell } = flags
  if ((name ?? role ?? cell) === undefined) return
  const { config } = await loadConfig({ path: paths.config, env })
  if (name !== undefined && name !== config.name)
    refuse(`this machine has the node ${config.name}`, `to rename it, use ${kairos('member rename')}; `)
  if ((role ?? config.node.role) !== config.node.role || (cell ?? config.node.cell) !== config.node.cell)
    refuse(`this machine has a ${config.node.role} node of the cell ${config.node.cell}`)
}

/** A founder that `init` has made listens only on loopback, where no other machine could join it. */
async function adjustSettings(io: Io, here: Workplace, { chain }: MembershipFiles, flags: SetUpFlags): Promise<void> {
  const { paths, env } = here
  const load = async (changes = {}) => (await loadConfig({ path: paths.config, env, flags: changes })).config
  // The node reports a fault of its configuration itself. It may run a later release, which knows more keys.
  const isSet = await isConfigured(here, 'network.listen').catch(() => true)
  const opensUp = chain.length === 0 && !isSet && !choosesAddresses(flags)
  const changes = profileSettings(opensUp ? { profile: [...(flags.profile ?? []), 'server'] } : flags)
  if (Object.keys(changes).length === 0 || JSON.stringify(await load()) === JSON.stringify(await load(changes))) return
  if ((await lockHolder(paths.lock)) === undefined) return atWorkplace(io, (place) => writeConfig(place, changes))
  if (flags.profile === undefined && flags.listen === undefined) return
  throw new CodedError('E_LOCKED', 'the node is running with settings that differ from these flags', {
    hint: `run ${kairos('stop')}, and then this command again`,
  })
}

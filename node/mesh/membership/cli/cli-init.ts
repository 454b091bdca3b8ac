import { Option } from 'commander'
import {
  createGenesis,
  founderOf,
  meshIdOf,
  parseGenesis,
  type Founder,
  type Genesis,
  type Role,
} from '../../../../protocols/admission/index.ts'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import type { Config } from '../../../base/config/schema.ts'
import { addressAdvice, configuredScope } from '../address-advice.ts'
import { genesisSettings, idleEpochOption, referenceOption, type FoundingFlags } from './founding-options.ts'
import { writeMembership } from '../files.ts'
import { advise, type Io } from '../../../base/cli/io.ts'
import { examples, type Register } from '../../../base/cli/program.ts'
import { profileOption, profileSettings, type ProfileFlags } from '../profiles.ts'
import { atWorkplace, type Workplace } from '../../../base/cli/workplace.ts'
import { ensureKey, planConfig, requireFree, requireNone } from '../setup.ts'
import { writeConfig } from '../../../base/config/node-config.ts'
import { list } from '../../../base/cli/text.ts'
import { readText } from '../../../base/storage/text-file.ts'

export interface InitFlags extends ProfileFlags, FoundingFlags {
  name?: string
  role?: Role
  cell?: string
  founder?: true
  genesis?: string
}

export const register: Register = (program, io) => {
  const command = program
    .command('init')
    .description('create a key, a configuration and a one-node mesh, or a founder’s entry for a larger mesh')
    .option('--name <name>', 'name of this node; by default the host name')
    .addOption(new Option('--role <role>', 'the role of this node').choices(['full', 'light', 'witness', 'relay']))
    .option('--cell <cell>', 'name of its cell, the group of one operator’s nodes')
    .option('--listen <address...>', 'multiaddrs to listen on')
    .addOption(profileOption())
    .option('--founder', `print the public entry for ${kairos('genesis create')} instead of creating a mesh`)
    .addOption(
      new Option('--genesis <file>', 'use this genesis, which must list this node as a founder').conflicts('founder'),
    )
    .addOption(idleEpochOption().conflicts(['founder', 'genesis']))
    .addOption(referenceOption().conflicts(['founder', 'genesis']))
    .action((flags: InitFlags) => atWorkplace(io, (place) => init(io, place, flags)))
  examples(command, 'kairos init --name alpha-1', 'kairos init --founder --name beta-1 --cell beta')
}

export async function init(io: Io, place: Workplace, flags: InitFlags): Promise<void> {
  const { entry, mesh, config } = await createNode(place, flags)
  if (flags.founder !== undefined) return io.document(entry, () => JSON.stringify(entry))
  await announce(io, place, { ...entry, mesh })
  const scope = configuredScope(config.network)
  // Most meshes stay on one LAN, so that is no cause for advice.
  const advice = mesh && scope !== 'lan' ? addressAdvice(scope, config.network, false) : undefined
  if (advice !== undefined) advise(io, `${advice.message}\n${advice.remedy}`)
  advise(io, `next: ${mesh === undefined ? kairos('up TICKET', '') : kairos('up', '')}`)
}

/** @param settings - by dotted key; they override those of the flags */
export async function createNode(
  place: Workplace,
  flags: InitFlags,
  settings: Record<string, string> = {},
): Promise<{ entry: Founder; mesh: Genesis | undefined; config: Config }> {
  if (flags.founder === undefined && flags.genesis === undefined) await requireNone(place)
  const adopted = flags.genesis === undefined ? undefined : await adopt(place, flags.genesis)
  const { config, changes } = await planConfig(place, {
    ...profileSettings(flags),
    ...settings,
    name: adopted?.founder.name ?? flags.name,
    'node.role': adopted?.founder.role ?? flags.role,
    'node.cell': adopted?.founder.cell ?? flags.cell,
  })
  const peerId = await ensureKey(place)
  const entry: Founder = { peerId, name: config.name, role: config.node.role, cell: config.node.cell }
  const mesh = flags.founder === undefined ? (adopted?.genesis ?? meshOfOne(entry, config, flags)) : undefined
  await writeConfig(place, changes)
  if (mesh !== undefined) await writeMembership(place.paths, { genesis: mesh, chain: [] })
  return { entry, mesh, config }
}

/** Only a full node can be a mesh by itself; others wait for a ticket. */
function meshOfOne(entry: Founder, config: Config, flags: InitFlags): Genesis | undefined {
  if (entry.role !== 'full') return undefined
  const { omega, coherence_threshold: collapseThreshold } = config.kairos
  return createGenesis([entry], { ...genesisSettings(flags), name: entry.name, omega, collapseThreshold })
}

/** @throws {CodedError} E_NOT_FOUNDER, E_ALREADY_MEMBER, E_GENESIS_INVALID */
async function adopt(place: Workplace, file: string): Promise<{ genesis: Genesis; founder: Founder }> {
  const genesis = parseGenesis(await readText(file))
  const peerId = await ensureKey(place)
  const founder = founderOf(genesis, peerId)
  if (founder === undefined)
    throw new CodedError('E_NOT_FOUNDER', `${file} does not list this node (${peerId}) as a founder`, {
      hint: `send the entry that ${kairos('init --founder')} prints to the author of the genesis, or join with a ticket`,
    })
  await requireFree(place, (files) => meshIdOf(files.genesis) === meshIdOf(genesis))
  return { genesis, founder }
}

async function announce(io: Io, { paths }: Workplace, made: Founder & { mesh: Genesis | undefined }): Promise<void> {
  const { mesh, ...entry } = made
  const meshId = mesh === undefined ? null : meshIdOf(mesh)
  await io.document({ ...entry, meshId, path: paths.root, config: paths.config }, () =>
    list([
      ['peer', entry.peerId],
      ['node', `${entry.name}, ${entry.role} of cell ${entry.cell}`],
      ['mesh', meshId ?? 'none yet'],
      ['config', paths.config],
    ]),
  )
}

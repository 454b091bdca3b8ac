import { InvalidArgumentError, type Command } from 'commander'
import type { Founder, Genesis } from '../../../../protocols/admission/index.ts'
import { elsewhere, kairos, suggest } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import type { Io } from '../../../base/cli/io.ts'
import { durationArgument, examples, longFlag, type Register } from '../../../base/cli/program.ts'
import { narrowTable } from '../../../base/cli/narrow.ts'
import { list } from '../../../base/cli/text.ts'
import { readText } from '../../../base/storage/text-file.ts'
import { genesisSettings, idleEpochOption, referenceOption, type FoundingFlags } from './founding-options.ts'
import { omegaText } from '../../../base/cli/rhythm-text.ts'

interface Flags extends FoundingFlags {
  name: string
  weight?: Weights
  omega?: number
  threshold?: number
  epoch?: number
}

/** Weights by cell. The key `*` applies to all cells that are not named. */
type Weights = Record<string, number>

export const register: Register = (program, io) => {
  const genesis = program
    .command('genesis')
    .description('create or show the genesis, the founding document whose CID is the mesh id')
  examples(genesis, 'kairos genesis show')
  registerCreate(genesis, io)
  registerShow(genesis, io)
}

function registerCreate(genesis: Command, io: Io): void {
  const command = genesis
    .command('create <founder...>')
    .description('combine the entry files of several founders into a genesis, on stdout')
    .option('--name <name>', 'name of the mesh', 'kairos')
    .option(
      '--weight <weight...>',
      'the weight of every operator (3), or of one cell’s operator (alpha=3)',
      weightArgument,
    )
    .option('--omega <rad/s>', 'ω of the mesh’s oscillator', positiveArgument)
    .option('--threshold <i_c>', 'the value of |T|² at which a signal becomes phase-locked', positiveArgument)
    .option('--epoch <duration>', 'the time between epochs', durationArgument)
    .addOption(idleEpochOption())
    .addOption(referenceOption())
    .action(async (files: string[], flags: Flags) => {
      const { createGenesis, meshIdOf } = await import('../../../../protocols/admission/index.ts')
      const { genesisText } = await import('../files.ts')
      const founders = await Promise.all(files.map(readFounder))
      const made = createGenesis(founders, {
        ...genesisSettings(flags),
        name: flags.name,
        operators: operatorsOf(founders, flags.weight ?? {}),
        ...(flags.omega === undefined ? {} : { omega: flags.omega }),
        ...(flags.threshold === undefined ? {} : { collapseThreshold: flags.threshold }),
        ...(flags.epoch === undefined ? {} : { epochMs: Math.round(flags.epoch * 1000) }),
      })
      await io.write(genesisText(made))
      io.note(`mesh ${meshIdOf(made)}; each founder adopts it: ${kairos('init --genesis FILE', '')}`)
    })
  examples(command, 'kairos genesis create alpha-1.json beta-1.json --weight 3 --name ours')
}

function registerShow(genesis: Command, io: Io): void {
  const command = longFlag(genesis.command('show'), io)
    .description('show the genesis of this node’s mesh')
    .action(async () => {
      const { foundingReference, meshIdOf } = await import('../../../../protocols/admission/index.ts')
      const { requireMembership } = await import('../files.ts')
      const { resolvePaths } = await import('../../../base/config/paths.ts')
      const { genesis } = await requireMembership(resolvePaths({ path: io.flags.path, env: io.env }))
      const meshId = meshIdOf(genesis)
      await io.document({ meshId, genesis }, (width) => describe(meshId, genesis, foundingReference(genesis), width))
    })
  examples(command, 'kairos genesis show', 'kairos genesis show --json')
}

async function readFounder(file: string): Promise<Founder> {
  const text = await readText(file)
  try {
    // Every field is checked by createGenesis.
    return JSON.parse(text) as Founder
  } catch (cause) {
    throw new CodedError('E_GENESIS_INVALID', `${file} holds no founder’s entry`, {
      hint: suggest`a founder prints it with ${elsewhere('init', ['--founder'])}`,
      cause,
    })
  }
}

function operatorsOf(founders: Founder[], weights: Weights): Record<string, { weight: number }> {
  const { '*': each = 1, ...own } = weights
  return Object.fromEntries([
    ...founders.map(({ cell }) => [cell, { weight: each }]),
    ...Object.entries(own).map(([cell, weight]) => [cell, { weight }]),
  ])
}

function weightArgument(text: string, before: Weights = {}): Weights {
  const [, cell = '*', weight] = /^(?:([a-z0-9-]+)=)?([1-9]\d*)$/.exec(text) ?? []
  if (weight === undefined) throw new InvalidArgumentError('Give a whole number such as 3, or CELL=3.')
  return { ...before, [cell]: Number(weight) }
}

function positiveArgument(text: string): number {
  const value = Number(text)
  if (!(value > 0 && Number.isFinite(value))) throw new InvalidArgumentError('Give a number above 0.')
  return value
}

function describe(meshId: string, genesis: Genesis, reference: string, width: number | undefined): string {
  const facts = list([
    ['mesh', meshId],
    ['name', genesis.name],
    ['created', new Date(genesis.created).toISOString()],
    ['reference', reference],
    ['omega', `${Number(genesis.omega.toPrecision(6))} rad/s, which is ${omegaText(genesis.omega)}`],
    ['threshold', String(genesis.collapseThreshold)],
    ['epoch', `${genesis.epochMs} ms`],
    ...(genesis.idleEpochMs === undefined ? [] : [['idle epoch', `${genesis.idleEpochMs} ms`] as [string, string]]),
  ])
  const rows = genesis.operators.flatMap(({ name, cell, weight, founders }) =>
    founders.map((founder) => [name, cell, String(weight), founder.name, founder.role, founder.peerId]),
  )
  const header = ['OPERATOR', 'CELL', 'WEIGHT', 'FOUNDER', 'ROLE', 'PEER']
  return `${facts}\n${narrowTable(header, rows, width, { ids: ['PEER'] })}`
}

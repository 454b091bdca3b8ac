import { Option } from 'commander'
import type { Io } from '../../base/cli/io.ts'
import { examples, type Register } from '../../base/cli/program.ts'
import type { RunningNode } from '../../node.ts'
import type { RecoverFlags } from '../../ops/recover/request.ts'

export const register: Register = (program, io) => {
  const command = program
    .command('recover')
    .description('find out what is wrong with the cell or the chain, say what would be lost, and mend it if you agree')
    .option('--lost <names...>', 'members of this cell, or cells of other operators, that are gone for good')
    .option('--stolen <names...>', 'members of this cell whose keys are in the wrong hands')
    .addOption(
      new Option('--accept <lines...>', 'agree to what this command has printed for another operator').conflicts([
        'lost',
        'stolen',
        'backup',
      ]),
    )
    .option('--backup <file>', 'continue from this backup, because no member has the state of the cell')
    .addOption(
      new Option('--copy', 'this machine is the copy of a cloned node, and gives up its key').conflicts([
        'lost',
        'stolen',
        'backup',
        'accept',
      ]),
    )
    .option('--dry-run', 'only show the plan')
    .option('-y, --yes', 'do not ask')
    .action(async (flags: RecoverFlags) => {
      const { recover } = await import('../../ops/recover/driver.ts')
      await recover(io, flags, () => startQuietly(io))
    })
  examples(command, 'kairos recover', 'kairos recover --dry-run --lost alpha-2', 'kairos recover --stolen alpha-3')
}

/** The node shares the terminal with the command, so it neither logs there nor reads a signal from it. */
async function startQuietly(io: Io): Promise<RunningNode> {
  const [{ loadConfig }, { resolvePaths }, { createLog }, { startNode }] = await Promise.all([
    import('../../base/config/node-config.ts'),
    import('../../base/config/paths.ts'),
    import('../../base/telemetry/log.ts'),
    import('../../node.ts'),
  ])
  const { raiseSourceValues } = await import('../../sensing/coherence/index.ts')
  const { passphraseFrom } = await import('../../base/sealing/node-key.ts')
  const paths = resolvePaths({ path: io.flags.path, env: io.env })
  const given = { path: paths.config, env: io.env }
  const isPiped = (await loadConfig(given)).config.signal.source === 'stdin'
  const { config } = raiseSourceValues(
    await loadConfig({ ...given, flags: isPiped ? { 'signal.source': 'none' } : {} }),
  )
  const log = createLog({ ...config.logging, write: () => undefined })
  return startNode({ paths, config, log, passphrase: passphraseFrom(io) })
}

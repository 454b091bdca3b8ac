import type { Command } from 'commander'
import type { Io } from '../../base/cli/io.ts'
import { isStdout, STDOUT, writeOutput } from '../../base/cli/output.ts'
import { examples, type Register } from '../../base/cli/program.ts'
import { list } from '../../base/cli/text.ts'

export const register: Register = (program, io) => {
  const key = program.command('key').description('manage the private key of this node')
  examples(key, 'kairos key show')
  registerShow(key, io)
  registerExport(key, io)
}

function registerShow(key: Command, io: Io): void {
  const command = key
    .command('show')
    .description('its public part')
    .action(async () => {
      const { key, file } = await ownKey(io)
      const publicKey = Buffer.from(key.publicKey.raw).toString('hex')
      await io.document({ peerId: key.publicKey.toString(), type: key.type, publicKey, file }, () =>
        list([
          ['peer', key.publicKey.toString()],
          ['type', key.type],
          ['public', publicKey],
          ['file', file],
        ]),
      )
    })
  examples(command, 'kairos key show', 'kairos key show --json')
}

function registerExport(key: Command, io: Io): void {
  const command = key
    .command('export')
    .description('export the private key for a backup; anyone who has it can act as this node')
    .option('-o, --output <file>', 'write to a new file (mode 0600) instead of stdout')
    .action(async ({ output = STDOUT }: { output?: string }) => {
      const { formatNodeKey } = await import('../../base/storage/key-file.ts')
      const text = formatNodeKey((await ownKey(io)).key)
      if (isStdout(output)) return io.document({ key: text }, () => text)
      await writeOutput(io, output, [Buffer.from(text)], { mode: 0o600 })
      io.note(`wrote ${output}: keep it secret`)
    })
  examples(command, 'kairos key export -o node-key.backup')
}

async function ownKey({ flags, env }: Io) {
  const { resolvePaths } = await import('../../base/config/paths.ts')
  const { loadNodeKey } = await import('../../base/storage/key-file.ts')
  const { key: file } = resolvePaths({ path: flags.path, env })
  return { key: await loadNodeKey(file), file }
}

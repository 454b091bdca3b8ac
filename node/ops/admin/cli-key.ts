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
    .description('show the public key, and how the private key is sealed')
    .action(async () => {
      const { peerIdFromString } = await import('@libp2p/peer-id')
      const { peerIdOfKey, sealOf } = await import('../../base/sealing/node-key.ts')
      const file = await keyFile(io)
      const [peerId, seal] = [await peerIdOfKey(file), await sealOf(file)]
      const { type, raw } = peerIdFromString(peerId).publicKey!
      const publicKey = raw.toHex()
      const sealed = seal && `with ${(await import('../../base/sealing/seal-file.ts')).sealText(seal)}`
      await io.document({ peerId, type, publicKey, file, sealed: seal?.with ?? null }, () =>
        list([
          ['peer', peerId],
          ['type', type],
          ['public', publicKey],
          ['file', file],
          ['sealed', sealed ?? 'no'],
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
      const { openNodeKey, passphraseFrom } = await import('../../base/sealing/node-key.ts')
      const text = formatNodeKey(await openNodeKey(await keyFile(io), passphraseFrom(io)))
      if (isStdout(output)) return io.document({ key: text }, () => text)
      await writeOutput(io, output, [Buffer.from(text)], { mode: 0o600, isDurable: true })
      io.note(`wrote ${output}: keep it secret`)
    })
  examples(command, 'kairos key export -o node-key.backup')
}

async function keyFile({ flags, env }: Io): Promise<string> {
  const { resolvePaths } = await import('../../base/config/paths.ts')
  return resolvePaths({ path: flags.path, env }).key
}

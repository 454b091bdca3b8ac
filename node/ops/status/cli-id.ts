import type { NodeDocument } from './schemas.ts'
import { showId } from './routes.ts'
import { createClient } from '../../base/cli/client.ts'
import { examples, type Register } from '../../base/cli/program.ts'
import { list } from '../../base/cli/text.ts'

export const register: Register = (program, io) => {
  const command = program
    .command('id')
    .description('show the identity of this node')
    .action(async () => {
      const node = await createClient(io).ask(showId)
      await io.document(node, () => describe(node))
    })
  examples(command, 'kairos id', 'kairos id --json')
}

function describe(node: NodeDocument): string {
  return list([
    ['peer', node.peerId],
    ['name', node.name],
    ['role', node.role],
    ['cell', node.cell],
    ['rights', node.allow === undefined ? node.rights.join(', ') || 'none' : `limited to ${node.allow.join(' ')}`],
    ['mesh', node.meshId],
    ['addresses', node.addresses[0] ?? 'none'],
    ...node.addresses.slice(1).map((address): [string, string] => ['', address]),
  ])
}

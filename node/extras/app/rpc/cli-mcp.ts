import { CodedError } from '../../../../protocols/shared/errors.ts'
import type { Io } from '../../../base/cli/io.ts'
import { examples, listArgument, type Register } from '../../../base/cli/program.ts'
import { printable } from '../../../base/cli/text.ts'
import { resolvePaths } from '../../../base/config/paths.ts'
import { readApiFiles } from '../../../base/storage/api-file.ts'
import type { Mesh } from './client/mesh.ts'
import type { MethodInfo } from './client/types.ts'
import { chooseTools, type Choice } from './mcp-tools.ts'

/** An assistant should hear soon that the node is down. The next call tries again. */
const RECONNECT_MS = 5000

export const register: Register = (program, io) => {
  const command = program
    .command('mcp')
    .description('offer this node to an AI assistant, as an MCP server on stdin and stdout')
    .option('--write', 'also offer tools that change something')
    .option('--only <names>', 'offer these groups or methods, such as pins,names.get', listArgument)
    .option('--list', 'print the tools instead of serving them')
    .action(async (flags: Choice & { list?: true }) => {
      const mesh = await connectTo(io)
      try {
        const { methods } = (await mesh.call('rpc.methods', { schemas: true }, io)) as { methods: MethodInfo[] }
        const tools = chooseTools(methods, flags)
        if (flags.list === undefined) return await (await import('./mcp-server.ts')).serveMcp(io, mesh, tools)
        for (const { name, description, method } of tools)
          await io.row({ name, description, isWrite: method.isWrite }, () =>
            printable(`${name.padEnd(18)} ${description}`),
          )
      } finally {
        mesh.close()
      }
    })
  examples(command, 'kairos mcp --list', 'kairos mcp --list --only pins,names --write')
}

async function connectTo({ flags: { api, token, path }, env }: Io): Promise<Mesh> {
  const { connect } = await import('./client/local.ts')
  if (api !== undefined && token !== undefined) return connect({ url: api, token, reconnectMs: RECONNECT_MS })
  const paths = resolvePaths({ path, env })
  if (api !== undefined && (await readApiFiles(paths).catch(() => undefined))?.url !== api.replace(/\/+$/, ''))
    throw new CodedError('E_TOKEN_NEEDED', `${api} is not the API of the node on this path`, {
      hint: 'give the token of that node with --token or KAIROS_TOKEN, or its directory with --path',
    })
  // Without --path, the configuration lies elsewhere, but the client needs only the node's directory.
  return connect({ path: paths.root, token, reconnectMs: RECONNECT_MS })
}

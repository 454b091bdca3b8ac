import { once } from 'node:events'
import { stat } from 'node:fs/promises'
import { connect as connectSocket } from 'node:net'
import { join } from 'node:path'
import { kairos } from '../../../../../protocols/shared/advice.ts'
import { CodedError, codeOf } from '../../../../../protocols/shared/errors.ts'
import { resolvePaths, type Paths } from '../../../../base/config/paths.ts'
import { SOCKET_NAME, socketAddress } from '../../../../base/http/socket-path.ts'
import { readApiFiles } from '../../../../base/storage/api-file.ts'
import { LineSplitter } from '../../../../base/text/lines.ts'
import { connect as connectToUrl, openMesh, type Mesh } from './mesh.ts'
import type { ConnectOptions, Wire, WireEvents } from './types.ts'
import { dialWebSocket } from './web-socket.ts'

const MAX_ANSWER_BYTES = 256 * 1024 * 1024

/** Connects to the socket of the local node, or to the node at `url` over a WebSocket. */
export async function connect(options: ConnectOptions = {}): Promise<Mesh> {
  if (options.url !== undefined) return connectToUrl(options)
  const paths = resolvePaths({ path: options.path })
  const token = options.token ?? (async () => (await readApiFiles(paths)).token)
  const mayBeOutdated = options.token === undefined
  return openMesh([(events) => dialLocal(paths, events)], { ...options, token, mayBeOutdated })
}

async function dialLocal(paths: Paths, events: WireEvents): Promise<Wire> {
  const path = join(paths.root, SOCKET_NAME)
  const hasSocket = (await stat(path).catch(() => undefined))?.isSocket() === true
  if (!hasSocket) return dialWebSocket((await readApiFiles(paths)).url)(events)
  try {
    return await dialSocket(path, events)
  } catch (cause) {
    throw new CodedError('E_NODE_UNREACHABLE', `the node does not answer at ${path} (${codeOf(cause)})`, {
      hint: `check the node with ${kairos('doctor')}, or start it with ${kairos('up')}`,
      cause,
    })
  }
}

async function dialSocket(path: string, { onMessage, onClose }: WireEvents): Promise<Wire> {
  const { address, release } = socketAddress(path)
  const socket = connectSocket(address)
  await once(socket, 'connect').finally(release)
  const splitter = new LineSplitter()
  socket.on('data', (chunk: Buffer) => {
    for (const line of splitter.take(chunk)) onMessage(line.toString())
    if (splitter.heldBytes > MAX_ANSWER_BYTES) socket.destroy()
  })
  socket.on('error', () => socket.destroy()).on('close', onClose)
  return { send: (text) => void socket.write(`${text}\n`), close: () => void socket.destroy() }
}

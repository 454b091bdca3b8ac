import { publicKeyToProtobuf } from '@libp2p/crypto/keys'
import { CodedError, codeOf } from '../../../protocols/shared/errors.ts'
import { collectGarbage, showRepo } from '../content/index.ts'
import { kindOf } from '../../base/host/errors.ts'
import type { RunningFeature } from '../../base/host/feature.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { version } from '../../base/host/version.ts'
import { json } from '../../base/http/answer.ts'
import { errorSentence, jsonLines } from '../../base/http/imitation.ts'
import type { Reply } from '../../base/http/reply.ts'
import { demand } from '../../base/http/rights.ts'
import { serve, type Call, type Handler } from '../../base/http/serve.ts'
import { getName, publishName, setName } from '../names/index.ts'
import { showId } from '../../base/http/identity-routes.ts'
import { blockHandlers, plainPath } from './blocks.ts'
import { fileHandlers } from './files.ts'
import { pinHandlers } from './pins.ts'
import * as route from './routes.ts'
import { refuseSpellings } from './uploads.ts'

/** Clients choose their dialect by the version, so it is that of the Kubo whose answers we imitate. */
const KUBO_VERSION = '0.40.1'

/** By the whole command, or by its first word. */
const COUNTERPARTS = new Map([
  ['swarm', 'use `kairos peers`'],
  ['bootstrap', 'use `kairos invite` and `kairos join`'],
  ['config', 'use `kairos config`'],
  ['key', 'use `kairos name`: each published name has its own key'],
  ['name', 'use `kairos name`'],
  ['files', 'use `kairos add -r` and `kairos name set`, since there is no MFS'],
  ['files/stat', 'use `kairos stat`'],
  ['dag/stat', 'use `kairos stat`'],
  ['dag/get', 'use `ipfs block get`, and decode the block'],
  ['block/rm', 'use `kairos repo gc`'],
  ['refs', 'use `kairos ls`'],
  ['pubsub', 'use `kairos topic`'],
  ['pin/verify', 'use `kairos pin verify`'],
  ['pin', 'use `kairos pin`; run `ipfs pin remote` without --api'],
  ['repo', 'use `kairos repo`'],
  ['stats', 'use `kairos status`'],
  ['diag', 'use `kairos doctor`'],
  ['log', 'use `kairos log`'],
  ['ping', 'use `kairos ping`'],
  ['shutdown', 'use `kairos stop`'],
])

export function create(node: NodeContext): RunningFeature {
  const all = [nodeHandlers, nameHandlers, fileHandlers, blockHandlers, pinHandlers].flatMap((handlers) =>
    handlers(node),
  )
  const checked = (handler: Handler): Handler => ({
    route: handler.route,
    formatError,
    async answer(call) {
      refuseSpellings(handler.route.path.replace('/api/v0/', ''), call.params)
      return handler.answer(call)
    },
  })
  return { handlers: all.map(checked) }
}

/** The options of a call to one of our own routes. */
const from = ({ caller, signal }: Call<unknown>) => ({ caller, signal })

function nodeHandlers({ api, privateKey }: NodeContext): Handler[] {
  const own = version()
  return [
    serve(route.version, () =>
      json({ Version: `${KUBO_VERSION}+kairos.${own.version}`, Commit: '', Repo: '', System: own.system, Golang: '' }),
    ),
    serve(route.id, async (call) => {
      const { peerId, addresses } = (await api.call(showId, {}, from(call))).document
      if (call.params.arg.some((asked) => asked !== peerId))
        throw new CodedError('E_PARAMETER', 'Kairos describes only the node itself here', {
          hint: 'use `kairos peers`',
        })
      const key = Buffer.from(publicKeyToProtobuf(privateKey.publicKey)).toString('base64')
      return json({
        ID: peerId,
        PublicKey: key,
        Addresses: addresses,
        AgentVersion: `kairos/${own.version}`,
        Protocols: [],
      })
    }),
    serve(route.repoStat, async (call) => {
      const { usedBytes, quotaBytes, blocks, path } = (await api.call(showRepo, {}, from(call))).document
      return json({
        RepoSize: usedBytes,
        StorageMax: quotaBytes,
        NumObjects: blocks,
        RepoPath: path,
        Version: 'kairos',
      })
    }),
    serve(route.repoGc, async (call) => {
      for await (const _ of (await api.call(collectGarbage, {}, from(call))).rows) continue
      return jsonLines(call, [])
    }),
    serve(route.other, ({ params: { rest } }) => {
      const hint = COUNTERPARTS.get(rest) ?? COUNTERPARTS.get(rest.split('/')[0]!) ?? '`kairos help` lists its commands'
      throw new CodedError('E_NO_ROUTE', `Kairos does not offer \`ipfs ${rest.replaceAll('/', ' ')}\``, { hint })
    }),
  ]
}

/** A key of Kubo is a name of the cell. */
function nameHandlers({ api }: NodeContext): Handler[] {
  return [
    serve(route.namePublish, async (call) => {
      const [name, path] = [call.params.key, plainPath(call.params.arg[0]!)]
      // A caller who may not publish the name must not change it either.
      demand(call.caller, 'name.publish', name)
      await api.call(setName, { name, cid: path }, from(call))
      const { ipns, cid } = (await api.call(publishName, { name }, from(call))).document
      return json({ Name: ipns.replace('/ipns/', ''), Value: `/ipfs/${/^[@/]/.test(path) ? cid : path}` })
    }),
    serve(route.nameResolve, async (call) => {
      const [key, ...below] = call.params.arg[0]?.replace(/^\/ipns\//, '').split('/') ?? []
      const { cid } = (await api.call(getName, { name: key === undefined ? 'self' : `/ipns/${key}` }, from(call)))
        .document
      return json({ Path: ['/ipfs', cid, ...below].join('/') })
    }),
  ]
}

/** A command that fails has the status 500 in Kubo. Its client drops the message of a 404. */
function formatError(error: unknown): Reply {
  const own = codeOf(error) === 'E_NO_ROUTE' ? 400 : kindOf(error).status
  const status = [400, 401, 403].includes(own) ? own : 500
  return json({ Message: errorSentence(error), Code: 0, Type: 'error' }, status)
}

import type { PeerId } from '@libp2p/interface'
import { sleeps } from '../../../../../consensus/cell-state/index.ts'
import { anySignal } from '../../../../../protocols/shared/any-signal.ts'
import { CodedError, codeOf } from '../../../../../protocols/shared/errors.ts'
import { KeyedLock } from '../../../../../protocols/shared/keyed-lock.ts'
import type { NodeContext } from '../../../../base/host/node-context.ts'
import type { Route } from '../../../../base/http/route.ts'
import { callNode } from '../../../../mesh/calls/index.ts'
import { askCell, fullNodesOf, unreachable, type AskRules } from '../../../../mesh/membership/index.ts'
import type { HostedVersions } from './hosted.ts'
import * as routes from './peer-routes.ts'
import { openForMove } from './recovery-route.ts'
import { MAX_HISTORY_ROWS, requests, type FolderAnswers, type FolderRequest, type Operation } from './schemas.ts'
import type { HomeServer } from './server.ts'
import type { FolderAddress, FolderHome } from './types.ts'

/** Every request can be repeated. */
const ASKING: AskRules = {
  final: /^E_(FOLDER_.*|HOST_.*|FORBIDDEN)$/,
  failure: (cell, failures) =>
    failures.some(({ error }) => !/^E_(PEER_UNREACHABLE|CELL_BUSY)$/.test(codeOf(error)))
      ? undefined
      : unreachable(`no full node of the folder's home cell ${cell} can be reached`),
}
const ASKING_HOSTS: AskRules = {}
const OTHERS_MS = 1500
const ROUTES: Record<Operation, Route> = routes

/** Sends requests to the home cell: to this node if it is one of its full nodes, else to the one that answered last. */
class HomeCalls {
  readonly #node: NodeContext
  readonly #server: HomeServer | undefined

  constructor(node: NodeContext, server: HomeServer | undefined) {
    this.#node = node
    this.#server = server
  }

  async ask<Op extends Operation>(
    cell: string,
    request: FolderRequest & { op: Op },
    signal: AbortSignal,
  ): Promise<{ answer: FolderAnswers[Op]; peerId: string }> {
    const { self } = this.#node.membership
    const isChange = request.op === 'commit' || request.op === 'link'
    const isForVoter = isChange && this.#server && sleeps(this.#node.cellState!.tree, self.peerId)
    if (this.#server !== undefined && cell === self.cell && !isForVoter) {
      const { op, ...params } = request
      const fault = requests[op].safeParse(params).error?.issues[0]
      if (fault !== undefined) throw new CodedError('E_INVALID_INPUT', `${fault.path.join('.')}: ${fault.message}`)
      const answer = (await this.#server.answer(request, self.peerId, signal)) as FolderAnswers[Op]
      return { answer, peerId: self.peerId }
    }
    return askCell(this.#node, ASKING, { cell, signal }, async (peer) => ({
      answer: await this.#call<Op>(peer, request, signal),
      peerId: peer.toString(),
    }))
  }

  /** Returns the answers of the other connected full nodes. */
  async askOthers<Op extends Operation>(
    cell: string,
    request: FolderRequest & { op: Op },
    ended: AbortSignal,
    except?: string,
  ): Promise<(FolderAnswers[Op] | undefined)[]> {
    const { libp2p } = this.#node.network
    const others = fullNodesOf(this.#node, cell).filter(
      (peer) => `${peer}` !== except && libp2p.getConnections(peer).length > 0,
    )
    const signal = anySignal([ended, AbortSignal.timeout(OTHERS_MS)])
    return Promise.all(others.map((peer) => this.#call<Op>(peer, request, signal).catch(() => undefined)))
  }

  /** Returns the answers of the connected full nodes, including this one. */
  async devices(cell: string, request: FolderRequest & { op: 'devices' }, signal: AbortSignal) {
    const { membership } = this.#node
    const server = cell === membership.self.cell ? this.#server : undefined
    const own = server?.answer(request, membership.self.peerId, signal).catch(() => undefined)
    const answers = [
      ...(await this.askOthers<'devices'>(cell, request, signal)),
      (await own) as FolderAnswers['devices'] | undefined,
    ]
    return answers.filter((devices) => devices !== undefined)
  }

  #call<Op extends Operation>(peer: PeerId, { op, ...params }: FolderRequest, signal: AbortSignal) {
    return callNode(this.#node, peer, ROUTES[op], params as never, { signal }) as Promise<FolderAnswers[Op]>
  }
}

export async function askKept(
  node: NodeContext,
  own: HostedVersions | undefined,
  { id, cell }: FolderAddress,
  signal: AbortSignal,
) {
  const { self } = node.membership
  if (own !== undefined && cell === self.cell)
    return { versions: await own.openToOwner(id, self.peerId, signal), peerId: self.peerId }
  return askCell(node, ASKING_HOSTS, { cell, signal }, async (peer) => ({
    versions: await callNode(node, peer, openForMove, { id }, { signal }),
    peerId: peer.toString(),
  }))
}

export function createClient(
  node: NodeContext,
  server: HomeServer | undefined,
): Omit<FolderHome, 'mayFetch' | 'hosted' | 'kept'> {
  const home = new HomeCalls(node, server)
  // The home cell drops a node's commit when the node sends another, so the loop and the verbs take turns.
  const commits = new KeyedLock()
  return {
    async head({ id, cell }, signal) {
      const { answer, peerId } = await home.ask<'head'>(cell, { op: 'head', id }, signal)
      return answer && { ...answer, peerId }
    },
    async damageElsewhere({ id, cell }, { peerId, version }, signal) {
      const answers = await home.askOthers<'head'>(cell, { op: 'head', id }, signal, peerId)
      return answers.flatMap((head) => (head?.version === version ? head.damaged : []))
    },
    async watch({ id, cell }, known, signal) {
      while (!(await home.ask<'watch'>(cell, { op: 'watch', id, known }, signal)).answer) continue
    },
    commit: ({ id, cell }, { base, version, hosts = [] }, signal) =>
      commits.run(id, signal, async () => {
        const request = { op: 'commit' as const, id, base, version, hosts: [...hosts] }
        for (;;) {
          const { answer } = await home.ask<'commit'>(cell, request, signal)
          if (answer !== 'pending') return answer === 'committed'
        }
      }),
    async history(
      { id, cell },
      signal,
      { until = Number.MAX_SAFE_INTEGER, limit = MAX_HISTORY_ROWS, withThinned } = {},
    ) {
      const page = { until: Math.max(0, Math.floor(until)), limit: Math.min(limit, MAX_HISTORY_ROWS) }
      const rows = (await home.ask<'history'>(cell, { op: 'history', id, ...page }, signal)).answer
      const rest = { until: (rows.at(-1)?.at ?? 0) - 1, limit: page.limit - rows.length }
      if (withThinned !== true || rest.until < 0 || rest.limit === 0) return rows
      return [...rows, ...(await home.ask<'history'>(cell, { op: 'history', id, ...rest }, signal)).answer]
    },
    copies: async ({ id, cell }, signal) => (await home.ask<'copies'>(cell, { op: 'copies', id }, signal)).answer,
    devices: ({ id, cell }, report, signal) => home.devices(cell, { op: 'devices', id, report }, signal),
    async setHosts({ id, cell }, hosts, signal) {
      await home.ask(cell, { op: 'hosts', id, hosts: [...hosts] }, signal)
    },
    async confirmMerge({ id, cell }, host, version, signal) {
      await home.ask(cell, { op: 'merged', id, host, version }, signal)
    },
    async remove({ id, cell }, signal) {
      await home.ask(cell, { op: 'remove', id }, signal)
    },
    link: async ({ id, cell }, link, signal) =>
      (await home.ask<'link'>(cell, { op: 'link', id, ...link }, signal)).answer,
    listLinks: async ({ id, cell }, signal) => (await home.ask<'links'>(cell, { op: 'links', id }, signal)).answer,
    async unlink({ id, cell }, cid, signal) {
      await home.ask(cell, { op: 'unlink', id, cid }, signal)
    },
    async list(cell, signal) {
      const { answer, peerId } = await home.ask<'list'>(cell, { op: 'list' }, signal)
      return answer.map((folder) => ({ ...folder, cell, peerId }))
    },
  }
}

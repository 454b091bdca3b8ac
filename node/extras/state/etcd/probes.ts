import { z } from 'zod'
import { text } from '../../../base/http/answer.ts'
import { OWNER } from '../../../base/http/caller.ts'
import type { Reply } from '../../../base/http/reply.ts'
import { defineRoute } from '../../../base/http/route.ts'
import { serve, type Handler } from '../../../base/http/serve.ts'
import type { Backend } from './backend.ts'
import type { Router } from './router.ts'

type Check = readonly [name: string, passes: () => boolean | Promise<boolean>]

const params = z.looseObject({ verbose: z.string().optional(), exclude: z.array(z.string()).default([]) })

/** etcd's `/livez` and `/readyz`, for the port `etcd.port`. The API has a `/readyz` of its own, which covers the whole node. */
export function probeHandlers({ keys, node }: Backend, router: Router): Handler[] {
  const reads = (serializable: boolean): Promise<boolean> =>
    keys.range(OWNER, { key: Uint8Array.of(0), countOnly: true, serializable }).then(
      () => true,
      () => false,
    )
  return [
    // A light node reads through a full node, and restarting it would not bring that node back.
    ...probe('/livez', [['serializable_read', () => node.cell === undefined || reads(true)]]),
    ...probe('/readyz', [
      // A node that finds damage stops.
      ['data_corruption', () => true],
      ['serializable_read', () => reads(true)],
      ['linearizable_read', () => router.hasLeader && reads(false)],
      // Unlike etcd's learners, a member without a vote serves every call.
      ['non_learner', () => true],
    ]),
  ]
}

function probe(root: string, checks: readonly Check[]): Handler[] {
  const handlerOf = (path: string, own: readonly Check[]): Handler =>
    serve(
      defineRoute({ method: 'GET', path, policy: 'none', summary: path, params, repeatsLists: true, answers: {} }),
      ({ params: { verbose, exclude } }) =>
        run(
          own.filter(([name]) => !exclude.includes(name)),
          verbose !== undefined,
        ),
    )
  return [handlerOf(root, checks), ...checks.map((check) => handlerOf(`${root}/${check[0]}`, [check]))]
}

async function run(checks: readonly Check[], isVerbose: boolean): Promise<Reply> {
  const passed = await Promise.all(checks.map(async ([, passes]) => passes()))
  const lines = checks.map(([name], at) => (passed[at] ? `[+]${name} ok\n` : `[-]${name} failed\n`)).join('')
  return passed.includes(false) ? text(lines, 'text/plain', 503) : text(`${isVerbose ? lines : ''}ok\n`, 'text/plain')
}

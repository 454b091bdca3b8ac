import { CodedError } from '../../../protocols/shared/errors.ts'
import { shellWord } from '../../base/cli/text.ts'
import { MESH, PRIVATE, type Shared } from '../../base/host/audience.ts'
import { allFeatures } from '../../base/host/catalog.ts'
import type { RunningFeature } from '../../base/host/feature.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import type { ParamsOf } from '../../base/http/route.ts'
import { servePeer } from '../../base/http/peer-route.ts'
import { serve } from '../../base/http/serve.ts'
import { recordShare } from './any-role.ts'
import { ALL, audienceOf, sharesOfKind } from './commands.ts'
import { readAudiences, setAudience } from './peer-routes.ts'
import { endShare, listShares, shareAll, type ShareRow } from './routes.ts'
import { parseAudience, setShare } from './set-share.ts'

export function create(node: NodeContext): RunningFeature {
  return {
    handlers: [
      serve(listShares, async () => ({ shares: (await listShared(node)).map(rowOf) })),
      serve(endShare, async ({ params }) => ({ ended: (await end(node, params)).map(rowOf) })),
      serve(shareAll, async ({ params: { share = MESH } }) => {
        const audience = parseAudience(node.membership, share)
        await node.cellState!.read()
        await setShare(node.cellState!, { ...ALL, audience })
        return { audience: [...audience] }
      }),
      servePeer(readAudiences, ({ params: { kind, names } }) =>
        names.map((name) => [...audienceOf(node.cellState!.tree, kind, name)]),
      ),
      servePeer(setAudience, async ({ params, signal }) => (await recordShare(node, params, signal), null)),
    ],
  }
}

async function listShared(node: NodeContext): Promise<Shared[]> {
  await node.cellState!.read()
  const ofFeatures = await Promise.all(allFeatures().map(async ({ shared }) => [...((await shared?.(node)) ?? [])]))
  return [...sharesOfKind(node.cellState!.tree, ALL.kind), ...ofFeatures.flat()]
}

function rowOf({ kind, name, label, audience, end }: Shared): ShareRow {
  const usual = `kairos share rm ${kind}${kind === ALL.kind ? '' : ` ${shellWord(name)}`}`
  return { kind, name, label: label || null, audience: [...audience], end: end === undefined ? usual : end }
}

async function end(node: NodeContext, { kind, name = ALL.name }: ParamsOf<typeof endShare>): Promise<Shared[]> {
  const meant = (await listShared(node)).filter((one) => one.kind === kind && [one.name, one.label].includes(name))
  const what = name === ALL.name ? kind : `the ${kind} ${name}`
  if (meant.length === 0)
    throw new CodedError('E_SHARE_UNKNOWN', `\`kairos share ls\` does not list ${what}`, {
      hint: 'give the kind and the name as that list shows them',
    })
  const ended = meant.filter((one) => one.end === undefined)
  for (const one of ended) await setShare(node.cellState!, { kind, name: one.name, audience: PRIVATE })
  const left = meant.find((one) => one.end !== undefined)
  if (left === undefined) return ended
  throw new CodedError('E_INVALID_INPUT', `${what} is still shared with ${left.audience.join(', ')}`, {
    hint: left.end === null ? 'the mesh needs it, so its sharing cannot end' : `run \`${left.end}\``,
  })
}

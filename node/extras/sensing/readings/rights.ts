// The right `readings.read:home/room=kitchen,` covers the series of the signal home that have this tag. With a slash in
// place of the comma, it also covers values such as `kitchen/oven`.
import type { Member } from '../../../../protocols/admission/index.ts'
import { seriesKey, tagsOf, type Tags } from '../../../../protocols/readings/series.ts'
import { mayRead, MESH, PRIVATE } from '../../../base/host/audience.ts'
import { holds } from '../../../base/host/member-limit.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import type { Caller } from '../../../base/http/caller.ts'
import { demand, mayAccess } from '../../../base/http/rights.ts'
import { askAudiences, audienceOf } from '../../../mesh/shares/index.ts'

function resourcesOf(name: string, tags: Iterable<[string, string]>): string[] {
  return [name, ...[...tags].flatMap((pair) => ['/', ','].map((end) => `${name}/${seriesKey([pair])}${end}`))]
}

export function mayReadSeries(caller: Caller, name: string, series: string): boolean {
  if (mayAccess(caller, 'readings.read', name)) return true
  return resourcesOf(name, tagsOf(series)).some((resource) => mayAccess(caller, 'readings.read', resource))
}

/** A selection needs the right for the whole signal, or for one of its tags. @throws {CodedError} E_FORBIDDEN */
export function demandSelection(
  caller: Caller,
  action: string,
  { name, where = {} }: { name: string; where?: Tags },
): void {
  const { series = '', ...tags } = where
  // A name stands for its tags, and `series` is no tag of its own here.
  const named = [...tagsOf(series), ...Object.entries(tags)]
  const resources = resourcesOf(name, named)
  if (!resources.some((resource) => mayAccess(caller, action, resource))) demand(caller, action, resources.at(-1)!)
}

/** Decides on a full node. A site needs its own record in order to add to it. @param key - `SIGNAL/SITE` */
export function mayReadRecord({ membership, cellState }: NodeContext, asker: Member | undefined, key: string): boolean {
  const [name, site] = key.split('/') as [string, string]
  const { self } = membership
  if (!mayRead(self, asker, PRIVATE))
    return (
      mayRead(self, asker, audienceOf(cellState!.tree, 'signal', name)) && holds(asker!.allow, ['readings.read'], name)
    )
  return site === asker!.peerId || holds(asker!.allow, ['readings.read'], name)
}

/** Whether a member is in the audience of this site's backlog. @throws {CodedError} if a light node cannot ask its cell */
export async function isInAudience(
  node: NodeContext,
  asker: Member | undefined,
  name: string,
  signal: AbortSignal,
): Promise<boolean> {
  const { self } = node.membership
  if (mayRead(self, asker, PRIVATE)) return true
  return (
    mayRead(self, asker, MESH) &&
    mayRead(self, asker, (await askAudiences(node, 'signal', [name], signal))[0] ?? PRIVATE)
  )
}

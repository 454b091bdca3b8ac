import { CodedError } from '../../../../../protocols/shared/errors.ts'
import type { Named, SiteRecord } from '../types.ts'
import type { PastShape } from './compare.ts'

export type Labelled<Site> = Site & PastShape & { readonly name: string; readonly peerId: string }

/** A root keeps the name under which it was signed, so the name of a site that was renamed since stands beside it. */
type Rooted = Pick<SiteRecord, 'root' | 'renamed'>

export function namedNow({ root, renamed }: Rooted): Named {
  return { site: root.site, siteName: renamed ?? root.siteName }
}

/** A device that replaces another may have its name, so sites of the same name get the end of their peer id. */
export function labelled<Site extends Rooted>(sites: readonly Site[]): Labelled<Site>[] {
  const byName = Map.groupBy(sites, (site) => namedNow(site).siteName)
  return sites.map((site) => {
    const [{ siteName, site: peerId }, { rhythmHz, slotS, phases }] = [namedNow(site), site.root]
    const name = byName.get(siteName)!.length === 1 ? siteName : `${siteName} (${peerId.slice(-6)})`
    return { ...site, name, peerId, rhythmHz, slotUs: Math.round(1e6 * slotS), phases }
  })
}

export function isCalled({ site, siteName }: Named, wanted: string): boolean {
  return wanted === site || wanted === siteName || wanted === `${siteName} (${site.slice(-6)})`
}

/** Puts the reference first. @throws {CodedError} E_READINGS_NONE */
export function inOrderOfComparison<Site extends Rooted>(
  sites: readonly Site[],
  reference: string | undefined,
): readonly Site[] {
  if (reference === undefined) return sites
  const first = sites.find((site) => isCalled(namedNow(site), reference))
  if (first === undefined) throw noSuchSite(sites, reference)
  return [first, ...sites.filter((site) => site !== first)]
}

export function noSuchSite(sites: readonly Rooted[], wanted: string): CodedError {
  const names = [...new Set(sites.map((site) => namedNow(site).siteName))]
  return new CodedError('E_READINGS_NONE', `there are no readings of ${sites[0]!.root.signal} from ${wanted}`, {
    hint: `name one of its sites: ${names.slice(0, 8).join(', ')}${names.length > 8 ? ', …' : ''}`,
  })
}

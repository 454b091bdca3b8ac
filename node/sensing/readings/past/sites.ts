import { CodedError } from '../../../../protocols/shared/errors.ts'
import type { Root } from '../format/root.ts'
import type { PastShape } from './compare.ts'

export type Labelled<Site> = Site & PastShape & { readonly name: string; readonly peerId: string }

/** A device that replaces another may have its name, so sites of the same name get the end of their peer id. */
export function labelled<Site extends { readonly root: Root }>(sites: readonly Site[]): Labelled<Site>[] {
  const byName = Map.groupBy(sites, ({ root }) => root.siteName)
  return sites.map((site) => {
    const { siteName, site: peerId, rhythmHz, slotS, phases } = site.root
    const name = byName.get(siteName)!.length === 1 ? siteName : `${siteName} (${peerId.slice(-6)})`
    return { ...site, name, peerId, rhythmHz, slotUs: Math.round(1e6 * slotS), phases }
  })
}

export function isCalled({ site, siteName }: Pick<Root, 'site' | 'siteName'>, wanted: string): boolean {
  return wanted === site || wanted === siteName || wanted === `${siteName} (${site.slice(-6)})`
}

/** Puts the reference first. @throws {CodedError} E_READINGS_NONE */
export function inOrderOfComparison<Site extends { readonly root: Root }>(
  sites: readonly Site[],
  reference: string | undefined,
): readonly Site[] {
  if (reference === undefined) return sites
  const first = sites.find(({ root }) => isCalled(root, reference))
  if (first === undefined) throw noSuchSite(sites, reference)
  return [first, ...sites.filter((site) => site !== first)]
}

export function noSuchSite(sites: readonly { readonly root: Root }[], wanted: string): CodedError {
  const names = [...new Set(sites.map(({ root }) => root.siteName))]
  return new CodedError('E_READINGS_NONE', `there are no readings of ${sites[0]!.root.signal} from ${wanted}`, {
    hint: `name one of its sites: ${names.slice(0, 8).join(', ')}${names.length > 8 ? ', …' : ''}`,
  })
}

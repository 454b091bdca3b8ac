import type { ReachSummary } from './schemas.ts'

/** How members reach this node, as `status` and `doctor` say it. */
export function reachText({ reachability, relays }: ReachSummary): string {
  const through = `members reach it through ${relays.join(' and ')}`
  const texts = {
    public: 'public: members can dial this node',
    hidden: `hidden: ${relays.length === 0 ? 'members cannot dial this node, and it has no relay' : through}`,
    local: 'local only: this node can be dialled from its own machine or LAN at most',
    unknown: 'unknown: no member has dialled this node back yet',
  }
  return texts[reachability]
}

export function linksText({ links }: ReachSummary): string {
  const present = Object.entries(links).filter(([, count]) => count > 0)
  return present.length === 0 ? 'none' : present.map(([kind, count]) => `${count} ${kind}`).join(', ')
}

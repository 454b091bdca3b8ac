const SUMMARY_TITLE = '## At a glance'

/** One of our figures and the same figure of another program, each by its name in the tables of a group. */
interface Headline {
  label: string
  group: string
  ours: string
  peer: string
  theirs: string
}

const FETCH = '64 MiB fetched and pinned'
const PINS = '100 of 1 KiB by 16 clients, three copies seen pinned'
const ADD = 'add a file of 256 MiB, the whole command'
const HEADLINES: Headline[] = [
  {
    label: 'writes to three nodes by one client',
    group: 'cell',
    ours: 'cell, one client: writes of 256 B',
    peer: 'etcd over HTTP',
    theirs: 'etcd, one client: writes of 256 B',
  },
  {
    label: 'writes to three nodes by 64 clients',
    group: 'cell',
    ours: 'cell, 64 clients: writes of 256 B',
    peer: 'etcd over HTTP',
    theirs: 'etcd, 64 clients: writes of 256 B',
  },
  {
    label: 'writes to three nodes by 64 clients',
    group: 'cell',
    ours: 'cell, 64 clients: writes of 256 B',
    peer: 'etcd over gRPC',
    theirs: 'etcd over gRPC, 64 clients: writes of 256 B',
  },
  {
    label: '100 pins with three copies',
    group: 'pins',
    ours: `pins: ${PINS}`,
    peer: 'IPFS Cluster',
    theirs: `IPFS Cluster: ${PINS}`,
  },
  {
    label: 'adding a file of 256 MiB',
    group: 'content',
    ours: `content: ${ADD}`,
    peer: 'Kubo',
    theirs: `Kubo: ${ADD}`,
  },
  ...['Kubo', 'iroh'].map((peer) => ({
    label: 'fetching 64 MiB on loopback',
    group: 'content',
    ours: `two running nodes, Kairos: ${FETCH}`,
    peer,
    theirs: `two running nodes, ${peer}: ${FETCH}`,
  })),
  {
    label: 'fetching 64 MiB at a round trip of 80 ms',
    group: 'internet',
    ours: '64 MiB fetched at 80 ms',
    peer: 'Kubo',
    theirs: 'Kubo: 64 MiB fetched at 80 ms',
  },
  {
    label: 'time per block with four validators',
    group: 'mesh',
    ours: 'four validators: a block every, p50',
    peer: 'CometBFT',
    theirs: 'at its best setting: a block every, p50',
  },
]

/**
 * Opens the page with a table of the headline figures. The table is read from the page's own groups, so it stays
 * correct when only some of them were measured again. A figure whose peer was not measured is left out.
 */
export function withSummary(page: string): string {
  const [head = '', ...groups] = partsOf(page)
  const rows = HEADLINES.flatMap((headline) => summaryRow(headline, groups))
  const summary = [
    SUMMARY_TITLE,
    '',
    '| figure | Kairos | peer | measured | Kairos ÷ peer |',
    '| --- | --- | --- | --- | --- |',
    ...rows,
    '',
    'For a rate, a ratio above 1 favours Kairos. For a time, a ratio below 1 does. Each link leads to the method.',
  ]
  return `${[head, ...(rows.length === 0 ? [] : [summary.join('\n')]), ...groups].join('\n\n')}\n`
}

function summaryRow({ label, group, ours, peer, theirs }: Headline, groups: string[]): string[] {
  const lines = groups.find((text) => titleOf(text) === `## ${group}`)?.split('\n') ?? []
  const rows = lines.filter((line) => line.startsWith('| ')).map((line) => line.slice(2).split(' | '))
  const own = rows.find(([name]) => name === ours)?.[1]
  // The name of a peer's figure may begin with the peer's version.
  const other = rows.find(([name]) => name?.endsWith(theirs))?.[1]
  if (own === undefined || other === undefined) return []
  const ratio = (numberOf(own) / numberOf(other)).toFixed(2)
  return [`| [${label}](#${group}) | ${own} | ${peer} | ${other} | ${ratio} |`]
}

/** @param measured - a number with its unit, such as `1 240 writes/s` */
function numberOf(measured: string): number {
  return Number.parseFloat(measured.replaceAll(' ', ''))
}

/**
 * Puts the groups of a new page in their places in the old one, so that a group can be measured alone. A group that was
 * measured on another day or machine than the rest of the page says so in its first line.
 */
export function withGroupsOf(page: string, old: string): string {
  const [[head = '', ...groups], [oldHead = '', ...oldGroups]] = [partsOf(page), partsOf(old)]
  const titles = new Set(groups.map(titleOf))
  if (oldGroups.every((group) => titles.has(titleOf(group)))) return page
  const note = head === oldHead ? '' : `\n\nThis group: ${head.split('\n').at(-1)}`
  const noted = groups.map((group) => titleOf(group) + note + group.slice(titleOf(group).length))
  const byTitle = new Map([...oldGroups, ...noted].map((group) => [titleOf(group), group]))
  return `${[oldHead, ...byTitle.values()].join('\n\n')}\n`
}

/** @returns the head and the groups, without the summary, which is derived from the groups */
function partsOf(page: string): string[] {
  const parts = page.split(/^(?=## )/m).map((part) => part.trimEnd())
  return parts.filter((part) => titleOf(part) !== SUMMARY_TITLE)
}

function titleOf(group: string): string {
  return group.split('\n', 1)[0]!
}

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

function partsOf(page: string): string[] {
  return page.split(/^(?=## )/m).map((part) => part.trimEnd())
}

function titleOf(group: string): string {
  return group.split('\n', 1)[0]!
}

/**
 * The groups of a new page in their places in the old one, so that one that failed can be measured again alone.
 * Figures of another day or machine are not kept.
 */
export function withGroupsOf(page: string, old: string): string {
  const [[head, ...groups], [oldHead, ...oldGroups]] = [partsOf(page), partsOf(old)]
  if (head !== oldHead) return page
  const byTitle = new Map([...oldGroups, ...groups].map((group) => [group.split('\n', 1)[0], group]))
  return `${[head, ...byTitle.values()].join('\n\n')}\n`
}

function partsOf(page: string): string[] {
  return page.split(/^(?=## )/m).map((part) => part.trimEnd())
}

/** The topic on which the nodes of a cell hear the slots that are not for the whole mesh. */
export function cellSignalsTopic(meshId: string, cell: string): string {
  return `/kairos/cell-signals/1/${meshId}/${cell}`
}

/** The topic on which the light nodes of a large mesh send their slots to the full nodes of their cell. */
export function cellSignalsTopic(meshId: string, cell: string): string {
  return `/kairos/cell-signals/1/${meshId}/${cell}`
}

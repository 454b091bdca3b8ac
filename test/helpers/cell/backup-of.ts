/** Stands for a verified backup of this state. */
export const backupOf = (tree) => ({ tree, genesis: { operators: [] }, header: { cell: 'alpha' } })

// What other features may import from this one.
export { knownCells, requireOtherCell } from './calls.ts'
export { copySet } from './commands.ts'
export { copiesOf } from './copies.ts'
export { hosting } from './feature.ts'
export { hostedFolders } from './guest-edit.ts'
export { outlineIn } from './outline.ts'

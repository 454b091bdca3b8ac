// What other features may import from this one.
export { TreeAdd } from './add-trees.ts'
export { diffTrees, type Side } from './diff-trees.ts'
export { getTree } from './get-tree.ts'
export { keeperOf } from './keeper.ts'
export type { TreeContext } from './listing.ts'
export type { Changes } from './reading.ts'
export { readRules, ruleFlags, type Rules } from './rule-flags.ts'
export { updateTree, type Update } from './update.ts'

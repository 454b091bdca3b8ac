// What other features may import from this one.
export { callCell, streamCell } from './call-cell.ts'
export { callNode, streamNode, type CallingNode } from './call-node.ts'

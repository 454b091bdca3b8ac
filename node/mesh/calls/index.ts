// What other features may import from this one.
export { callCell, streamCell } from './call-cell.ts'
export { callNode, streamNode } from './call-node.ts'

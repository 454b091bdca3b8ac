// What other features may import from this one.
export { QUERY } from './endpoint.ts'
export type { queryMesh } from './routes.ts'

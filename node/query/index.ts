// What other features may import from this one.
export { queryMesh } from './routes.ts'

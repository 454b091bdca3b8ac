// What other features may import from this one.
export { checkHttps } from './check-config.ts'
export { https } from './feature.ts'
export { publicUrlOf, requireOrigin } from './origins.ts'

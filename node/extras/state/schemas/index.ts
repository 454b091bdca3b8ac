// What other features may import from this one.
export { checkValues, schemasOf } from './hook.ts'

// What other features may import from this one.
export { isEndless, methodsOf } from '../../base/http/methods.ts'

import type { Caller } from '../../../base/http/caller.ts'
import type { Route } from '../../../base/http/route.ts'
import type { MethodInfo } from './client/types.ts'
import { paramsSchemaOf, type Method } from '../../../base/http/methods.ts'

const schemas = new WeakMap<Method, object>()

/** The answer of `rpc.methods`. */
export function describeMethods(
  methods: ReadonlyMap<string, Method>,
  caller: Caller,
  withSchemas: boolean,
): { methods: MethodInfo[] } {
  const described = methods.values().map((method): MethodInfo => {
    const { name, kind, isWrite, isUpload, route } = method
    if (withSchemas && !schemas.has(method)) schemas.set(method, paramsSchemaOf(method))
    return {
      name,
      kind,
      isWrite,
      isUpload,
      isAdmin: route.policy === 'admin',
      isAllowed: isAllowed(caller, route),
      endless: route.live === undefined ? false : (route.live.when ?? true),
      ...(withSchemas && { summary: route.summary, params: schemas.get(method)! }),
    }
  })
  return { methods: [...described] }
}

/** Says whether some call of the route could succeed. This only informs clients; the dispatcher decides each call. */
function isAllowed(caller: Caller, { policy, action, isOpenToTokens }: Route): boolean {
  if (policy === 'none') return true
  if (caller.may === undefined) return caller.right === 'admin' || caller.right === policy
  return (action !== undefined || isOpenToTokens === true) && caller.refusal?.(action) === undefined
}

/**
 * Lists every path that a program can read in an exported value, with its type: `ROLES.full.master: boolean`.
 * A class has the paths of its static members and of its prototype.
 */
export function pathsOf(value: unknown, path: string, depth = 4): string[] {
  const type = Array.isArray(value) ? 'array' : value === null ? 'null' : typeof value
  const own = [`${path}: ${type}`]
  if (depth === 0 || (type !== 'object' && type !== 'function') || ArrayBuffer.isView(value)) return own
  const members = Object.entries(Object.getOwnPropertyDescriptors(value)).filter(
    ([name]) => name !== 'constructor' && !(type === 'function' && ['name', 'length'].includes(name)),
  )
  return own.concat(
    members.flatMap(([name, { get, value: member }]) => {
      if (get !== undefined) return [`${path}.${name}: getter`]
      const paths = pathsOf(member, `${path}.${name}`, depth - 1)
      // An ordinary function has an empty prototype, which an arrow function lacks.
      return name === 'prototype' && paths.length === 1 ? [] : paths
    }),
  )
}

/** The source file behind each entry point of the package. */
export const ENTRY_POINTS = {
  'kairos-mesh': 'node/index.ts',
  'kairos-mesh/client': 'node/app/library/client-node.ts',
  'kairos-mesh/coherence': 'node/app/library/coherence.ts',
  'kairos-mesh/verify': 'node/app/library/verify.ts',
}

/** Where the nodes of the picture stand: those of an operator together, the operators around a common centre. */

export interface Place {
  x: number
  y: number
}

export interface Group<T> extends Place {
  cell: string
  radius: number
  nodes: (Place & { node: T })[]
}

export interface Layout<T> {
  groups: Group<T>[]
  /** The bounding box of the drawing. */
  box: { x: number; y: number; width: number; height: number }
}

/** Lengths are in radii of a node. */
const STEP = 3.1
const MARGIN = 1.9
/** It has room for the name of an operator. */
const GAP = 1.2
/** The minimum size of the picture, so that a single node does not fill it. */
const LEAST_SIZE = 12

export function layoutOf<T extends { cell: string }>(nodes: readonly T[]): Layout<T> {
  const groups = [...Map.groupBy(nodes, ({ cell }) => cell)]
    .map(([cell, members]) => groupOf(cell, members))
    .sort((a, b) => b.radius - a.radius)
  placeAround(groups)
  const edge = (at: (group: Group<T>) => number, far: typeof Math.min) => far(...groups.map(at))
  const [left, right] = [edge((g) => g.x - g.radius, Math.min), edge((g) => g.x + g.radius, Math.max)]
  const [top, bottom] = [edge((g) => g.y - g.radius, Math.min), edge((g) => g.y + g.radius, Math.max)]
  const width = Math.max(right - left, LEAST_SIZE)
  const height = Math.max(bottom - top, LEAST_SIZE)
  return { groups, box: { x: (left + right - width) / 2, y: (top + bottom - height) / 2, width, height } }
}

/** Places a single member in the middle, and several members in rings. */
function groupOf<T>(cell: string, members: readonly T[]): Group<T> {
  const places: Place[] = []
  const isOneRing = members.length < 7
  for (let ring = isOneRing ? 1 : 0; places.length < members.length; ring++) {
    const left = members.length - places.length
    const count = isOneRing ? left : Math.min(left, Math.max(1, 6 * ring))
    const radius = count === 1 ? 0 : Math.max(STEP / 2 / Math.sin(Math.PI / count), isOneRing ? 0 : ring * STEP)
    for (let k = 0; k < count; k++) places.push(onCircle(radius, (k / count) * 2 * Math.PI - Math.PI / 2))
  }
  const radius = Math.max(...places.map(({ x, y }) => Math.hypot(x, y))) + MARGIN
  return { cell, x: 0, y: 0, radius, nodes: members.map((node, k) => ({ node, ...places[k]! })) }
}

/** Places the groups as close together as they fit. */
function placeAround(groups: Group<unknown>[]): void {
  if (groups.length < 2) return
  const whole = groups.reduce((sum, { radius }) => sum + radius + GAP, 0)
  let distance = whole / Math.PI
  do {
    let angle = -Math.PI / 2 - (Math.PI * (groups[0]!.radius + GAP)) / whole
    for (const group of groups) {
      const half = (Math.PI * (group.radius + GAP)) / whole
      angle += half
      Object.assign(group, onCircle(distance, angle))
      angle += half
    }
    distance *= 1.03
  } while (doOverlap(groups))
}

function doOverlap(groups: readonly Group<unknown>[]): boolean {
  return groups.some((a, k) =>
    groups.slice(k + 1).some((b) => Math.hypot(a.x - b.x, a.y - b.y) < a.radius + b.radius + GAP),
  )
}

function onCircle(radius: number, angle: number): Place {
  return { x: radius * Math.cos(angle), y: radius * Math.sin(angle) }
}

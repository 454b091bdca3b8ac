/** Describes the palace as simple solids. This module draws nothing. */
import type { Kind } from '../content/kinds.ts'
import type { Chamber, PalaceItem } from './chamber.ts'
import { hashOf, MIN_REACH } from './plots.ts'

export type Shape = 'box' | 'drum' | 'ball' | 'dome' | 'spire' | 'gable' | 'door' | 'arch' | 'ring' | 'beam'

/** A solid, with its width, height and depth, the middle of its base, and its turn about the vertical in radians. */
export type Part = [shape: Shape, colour: number, size: Triple, at?: Triple, turn?: number]
type Triple = [number, number, number]

/** The side of a plot. */
export const PLOT = 3
/** Parts of this colour shine by themselves. */
export const LAMP = 0xffcf6b

const [CHALK, STONE, SAND, WOOD, INK] = [0xfbf3e4, 0xe6d5ba, 0xf1e3c8, 0xa9764f, 0x4a4458]
const [LAWN, LEAF, BLOSSOM, WATER, BRASS, BLUE] = [0xa9c58d, 0x5f9470, 0xf0b3b0, 0x7cc6d4, 0xdcab52, 0x4f7fc0]
const TINTS = [0xd9704f, 0x3f9c98, 0xe0a23f, 0xc4607a, 0x7f77b8, 0x5b93c7]
const QUARTER = Math.PI / 2

/** A room has the colour of the roof under which one has entered it. */
const tintOf = (name: string): number => TINTS[hashOf(name) % TINTS.length]!

export function mixed(one: number, other: number, share: number): number {
  const channel = (shift: number) => Math.round(((one >> shift) & 255) * (1 - share) + ((other >> shift) & 255) * share)
  return (channel(16) << 16) | (channel(8) << 8) | channel(0)
}

export function moved(parts: Part[], x: number, y: number, z: number): Part[] {
  return parts.map(([shape, colour, size, [a, b, c] = [0, 0, 0], turn = 0]) => [
    shape,
    colour,
    size,
    [a + x, b + y, c + z],
    turn,
  ])
}

const walls = (side: number, height: number): Part[] => [
  ['box', STONE, [side + 0.4, 0.16, side + 0.4]],
  ['box', CHALK, [side, height, side]],
  ['box', CHALK, [side + 0.16, 0.12, side + 0.16], [0, height - 0.1, 0]],
  ['door', INK, [0.55, 0.9, 0.06], [0, 0.16, side / 2]],
  ...[-0.22, 0.22].map((z): Part => ['door', LAMP, [0.28, 0.5, 0.06], [side / 2, 0.55, z * side], QUARTER]),
]

const house = (tint: number): Part[] => [
  ...walls(1.7, 1.4),
  ['gable', tint, [2.1, 0.85, 2.05], [0, 1.42, 0]],
  ['gable', CHALK, [1.55, 0.6, 2.08], [0, 1.42, 0]],
  ['door', LAMP, [0.22, 0.28, 2.12], [0, 1.52, 0]],
]

const vault = (): Part[] => [
  ...walls(1.7, 1.4),
  ['drum', CHALK, [1.5, 0.3, 1.5], [0, 1.4, 0]],
  ['dome', BLUE, [1.55, 0.9, 1.55], [0, 1.7, 0]],
  ['ball', BRASS, [0.2, 0.3, 0.2], [0, 2.55, 0]],
]

const tower = (): Part[] => [
  ...walls(1.5, 4),
  ['ring', BRASS, [0.95, 0.95, 0.95], [0, 2.6, 0.76]],
  ['ball', LAMP, [0.85, 0.85, 0.08], [0, 2.65, 0.75]],
  ['box', INK, [0.05, 0.34, 0.04], [0, 3.05, 0.8]],
  ['box', INK, [0.26, 0.05, 0.04], [0.11, 3.05, 0.8]],
  ['door', LAMP, [0.45, 0.9, 0.06], [0.75, 2.6, 0], QUARTER],
  ['spire', TINTS[0]!, [1.9, 1.4, 1.9], [0, 4, 0]],
]

const temple = (): Part[] => [
  ['drum', STONE, [2.5, 0.16, 2.5]],
  ['drum', CHALK, [2.15, 0.3, 2.15]],
  ...[0, 1, 2, 3, 4, 5, 6, 7].map((at): Part => [
    'drum',
    CHALK,
    [0.18, 1.7, 0.18],
    [0.85 * Math.sin(at * 0.785 + 0.4), 0.3, 0.85 * Math.cos(at * 0.785 + 0.4)],
  ]),
  ['ball', LAMP, [0.55, 0.55, 0.55], [0, 0.6, 0]],
  ['drum', CHALK, [2.1, 0.22, 2.1], [0, 2, 0]],
  ['dome', TINTS[1]!, [1.9, 1, 1.9], [0, 2.22, 0]],
  ['ball', BRASS, [0.2, 0.3, 0.2], [0, 3.18, 0]],
]

const shelf = (tint: number): Part[] => [
  ['box', WOOD, [1.3, 0.08, 0.75]],
  ...[0.95, 1.15, 0.85, 1.05].flatMap((height, at): Part[] => [
    ['box', mixed(tint, at % 2 === 0 ? CHALK : INK, at * 0.12), [0.24, height, 0.66], [at * 0.27 - 0.4, 0.08, 0]],
    ['box', CHALK, [0.25, 0.08, 0.67], [at * 0.27 - 0.4, height - 0.2, 0]],
  ]),
]

const book = (tint: number): Part[] => [
  ['box', CHALK, [0.9, 1.2, 0.28], [0.02, 0.04, 0]],
  ...[-0.16, 0.16].map((z): Part => ['box', tint, [1, 1.3, 0.06], [0, 0, z]]),
  ['box', tint, [0.08, 1.3, 0.36], [-0.48, 0, 0]],
  ['box', CHALK, [0.55, 0.26, 0.02], [0, 0.72, 0.2]],
]

const frame = (ground: number): Part[] => [
  ['box', WOOD, [1.55, 1.25, 0.14]],
  ['box', ground, [1.33, 1.03, 0.04], [0, 0.11, 0.07]],
]

const crate = (tint: number): Part[] => [
  ['box', mixed(tint, SAND, 0.35), [0.95, 0.7, 0.95]],
  ['box', tint, [1.05, 0.18, 1.05], [0, 0.7, 0]],
  ['box', CHALK, [0.4, 0.2, 0.02], [0, 0.3, 0.48]],
]

const EXHIBITS: Partial<Record<Kind, (tint: number) => Part[]>> = {
  text: book,
  document: shelf,
  code: (tint) =>
    [0, 1, 2].map((at) => [
      'box',
      mixed(tint, CHALK, at * 0.25),
      [0.95 - at * 0.22, 0.4, 0.95 - at * 0.22],
      [0, at * 0.4, 0],
      at * 0.4,
    ]),
  table: (tint) =>
    [0.6, 1.3, 0.95].map((height, at) => [
      'box',
      mixed(tint, CHALK, at * 0.2),
      [0.34, height, 0.5],
      [at * 0.4 - 0.4, 0, 0],
    ]),
  audio: (tint) =>
    [0.6, 1, 1.4, 1.1, 0.7].map((height, at) => [
      'drum',
      at % 2 === 0 ? BRASS : tint,
      [0.22, height, 0.22],
      [at * 0.25 - 0.5, 0, 0],
    ]),
  image: (tint) => [
    ...frame(0xbfe2ee),
    ['gable', tint, [0.95, 0.7, 0.04], [-0.18, 0.11, 0.1]],
    ['gable', LEAF, [0.75, 0.42, 0.04], [0.28, 0.11, 0.12]],
    ['ball', LAMP, [0.24, 0.24, 0.05], [0.38, 0.78, 0.1]],
  ],
  video: () => [...frame(INK), ['ring', LAMP, [0.6, 0.6, 0.3], [0, 0.32, 0.1]]],
  glyph: (tint) => [
    ['ring', BRASS, [1.35, 1.35, 1.35], [0, 0, 0], QUARTER / 2],
    ['ball', tint, [0.66, 0.66, 0.66], [0, 0.35, 0]],
  ],
  event: () => [
    ['drum', INK, [0.1, 0.7, 0.1]],
    ['box', LAMP, [0.36, 0.42, 0.36], [0, 0.7, 0]],
    ['spire', INK, [0.52, 0.26, 0.52], [0, 1.12, 0]],
  ],
}

/** A directory is a building, and a file stands on a pedestal in a shape that tells its kind. */
export function modelOf({ name, kind, landmark }: PalaceItem): Part[] {
  if (landmark !== undefined) return landmark === 'tower' ? tower() : temple()
  if (kind === 'folder' || kind === 'private') return kind === 'folder' ? house(tintOf(name)) : vault()
  return [
    ['drum', STONE, [1.85, 0.14, 1.85]],
    ['drum', CHALK, [1.6, 0.4, 1.6]],
    ...moved((EXHIBITS[kind] ?? crate)(tintOf(name)), 0, 0.4, 0),
  ]
}

export const LIGHT: Part[] = [
  ['drum', LAMP, [2.85, 0.09, 2.85]],
  ['beam', LAMP, [2.8, 5, 2.8]],
]

const FOUNTAIN: Part[] = [
  ['drum', CHALK, [2.5, 0.3, 2.5]],
  ['drum', WATER, [2.15, 0.32, 2.15]],
  ['drum', CHALK, [0.25, 0.8, 0.25]],
  ['drum', CHALK, [1, 0.12, 1], [0, 0.75, 0]],
  ['dome', WATER, [0.82, 0.14, 0.82], [0, 0.87, 0]],
]

const tree = (colour: number, width: number, height: number): Part[] => [
  ['drum', WOOD, [0.12, 0.5, 0.12]],
  ['ball', colour, [width, height, width], [0, 0.3, 0]],
]

/** What grows on a free plot of the courtyard. */
const GARDENS: Part[][] = [
  [...moved(tree(LEAF, 0.55, 1.5), -0.5, 0, 0.3), ...moved(tree(mixed(LEAF, LAWN, 0.3), 0.5, 1.1), 0.4, 0, -0.4)],
  [...tree(BLOSSOM, 1.1, 1), ['dome', LEAF, [0.55, 0.35, 0.55], [0.7, 0, 0.5]]],
  [
    ['dome', LEAF, [0.8, 0.5, 0.8], [-0.4, 0, 0.2]],
    ['dome', mixed(LEAF, LAWN, 0.5), [0.55, 0.35, 0.55], [0.2, 0, 0.5]],
  ],
  [],
  [],
]

/** How many plots lie between the middle of a chamber and its edges. */
export function reachOf({ style, things }: Chamber): [x: number, z: number] {
  const reach = Math.max(MIN_REACH, ...things.flatMap(({ plot }) => plot.map(Math.abs)))
  return [reach, style === 'corridor' ? 1 : reach]
}

/** The floor, the arcades on the two far sides, and the gardens. */
export function settingOf(chamber: Chamber): Part[] {
  const [reachX, reachZ] = reachOf(chamber)
  const [width, depth] = [(2 * reachX + 1) * PLOT, (2 * reachZ + 1) * PLOT]
  const isOutside = chamber.style === 'courtyard'
  const tint = isOutside ? TINTS[0]! : tintOf(chamber.name)
  const wall = isOutside ? CHALK : mixed(tint, CHALK, 0.6)
  const height = isOutside ? 2.4 : 3.6
  const used = new Set(chamber.things.map(({ plot }) => String(plot)))
  const parts: Part[] = [
    ['box', SAND, [width + 1.4, 0.3, depth + 1.4], [0, -0.3, 0]],
    ['box', mixed(tint, STONE, 0.55), [width + 0.9, 0.8, depth + 0.9], [0, -1.1, 0]],
    ['gable', tint, [0.9, 0.35, width + 0.9], [-0.15, height, -depth / 2 - 0.25], QUARTER],
    ['gable', tint, [0.9, 0.35, depth + 0.9], [-width / 2 - 0.25, height, -0.15]],
    ...moved(
      [
        ['box', wall, [1.1, height + 0.5, 1.1]],
        ['spire', tint, [1.4, 0.8, 1.4], [0, height + 0.5, 0]],
      ],
      -width / 2 - 0.15,
      0,
      -depth / 2 - 0.15,
    ),
  ]
  const bay = (x: number, z: number, turn: number): Part[] =>
    [-0.75, 0.75].map((by) => ['arch', wall, [1.5, height, 0.4], turn === 0 ? [x + by, 0, z] : [x, 0, z + by], turn])
  for (let x = -reachX; x <= reachX; x++) {
    parts.push(...bay(x * PLOT, -depth / 2 - 0.25, 0))
    for (let z = -reachZ; z <= reachZ; z++) {
      if (x === 0) parts.push(...bay(-width / 2 - 0.25, z * PLOT, QUARTER))
      const garden = x === 0 && z === 0 ? FOUNTAIN : GARDENS[hashOf(`${x} ${z}`) % GARDENS.length]!
      const ground: Part[] =
        isOutside && !used.has(String([x, z]))
          ? [['box', garden === FOUNTAIN ? SAND : LAWN, [2.5, 0.06, 2.5]], ...garden]
          : [['box', isOutside ? CHALK : mixed(tint, CHALK, (x + z) % 2 === 0 ? 0.8 : 0.95), [2.9, 0.03, 2.9]]]
      parts.push(...moved(ground, x * PLOT, 0, z * PLOT))
    }
  }
  return parts
}

import { churn, knockAsRevoked, revokeMany } from './churn.ts'
import { inspect } from './inspection.ts'
import {
  blackout,
  bootWrongly,
  found,
  hostBootsInThePast,
  join,
  leap,
  live,
  operatorSleeps,
  replace,
  sleep,
} from './stages.ts'
import { World } from './world.ts'

export type Life = readonly (readonly [title: string, stage: (world: World) => Promise<unknown>])[]

/** Three years in a few leaps. */
export const SHORT_LIFE: Life = [
  ['counts a sensor that joins after the first epochs were pruned', found],
  ['comes back from a blackout of a year', (world) => blackout(world, 365)],
  ['has a host that boots with an old date', (world) => hostBootsInThePast(world, 40)],
  [
    'takes in a full node and passes its limits while a sensor sleeps for two years',
    (world) =>
      sleep(world, world.joined('light'), async () => {
        await join(world, 'full', 'alpha')
        await churn(world)
        await leap(world, 730)
      }),
  ],
]

const ROLES = ['full', 'light', 'witness', 'relay'] as const
const oneOfEachRole = (world: World): string[] => ROLES.map((role) => world.joined(role)[0])

const YEAR: Life = [
  ['comes back from a blackout of two months', (world) => blackout(world, 60)],
  ['has a host that boots with an old date', (world) => live(world, 24).then(() => hostBootsInThePast(world, 40))],
  [
    'passes its limits in four weeks',
    (world) =>
      churn(world)
        .then(() => revokeMany(world))
        .then(() => live(world, 28)),
  ],
  [
    'wakes a node of each role after four months',
    (world) => sleep(world, oneOfEachRole(world), () => live(world, 120)),
  ],
  ['has a node of each role boot years in the past', (world) => bootWrongly(world, oneOfEachRole(world), -9000)],
  ['has a validator boot ten years ahead', (world) => bootWrongly(world, ['beta'], 3650)],
  [
    'has a full node and a sensor boot a year ahead',
    (world) => bootWrongly(world, oneOfEachRole(world).slice(0, 2), 365),
  ],
  ...ROLES.map((role) => [`replaces a ${role} node`, (world: World) => replace(world, role)] as const),
  ['refuses a key that the chain no longer lists as revoked', knockAsRevoked],
  ['wakes a whole operator after three months', (world) => operatorSleeps(world, 90)],
]

export const WHOLE_LIFE: Life = [
  SHORT_LIFE[0],
  [
    'takes in nodes of every role',
    async (world) => {
      for (const role of ['full', 'full', 'witness', 'relay'] as const) await join(world, role, 'gamma')
    },
  ],
  ...YEAR,
]

/** Defines a test for each stage. A failed stage ends the life, and leaves the directories and logs. */
export function testLife(suite: Mocha.Suite, life: Life): void {
  let world: World
  suite.bail(true).timeout(900_000)
  before(async () => (world = await World.open()))
  afterEach(function () {
    world.stage.tested(this.currentTest)
  })
  after(() => world?.mesh.close())
  for (const [title, stage] of life) it(title, () => stage(world).then(() => inspect(world)))
}

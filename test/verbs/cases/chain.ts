import { eventually } from '../../helpers/processes.ts'
import type { Cases } from '../scene.ts'

const move = (s, ...args) => s.stage.kairos(s.node, ['validators', 'move', ...args])

/** Founds a mesh of two cells, in which the motion of one cell stays open. @returns the node of the other cell */
async function twoCells(s) {
  const [a, b] = [s.name(), s.name()]
  const entry = async (name) =>
    s.file(await s.stage.did(name, ['init', '--founder', '--name', name, '--cell', name, '--profile', 'test']))
  const genesis = await s.file(
    await s.stage.did(a, [
      'genesis',
      'create',
      await entry(a),
      await entry(b),
      '--epoch',
      '200ms',
      '--idle-epoch',
      '2s',
    ]),
  )
  for (const name of [a, b]) {
    await s.stage.did(name, ['init', '--genesis', genesis])
    await s.stage.run(name)
  }
  s.node = a
  await s.did('peers', 'connect', (await s.stage.json(b, ['id'])).addresses[0])
  await s.saved('epoch', 'export', 'latest')
  return b
}

/** The chain of `one` runs, so there is nothing to recover. The tests of the recovery halt a chain, which takes long. */
const REFUSED = { says: /E_RECOVERY_REFUSED/, has: false, codes: [4] }

export const CASES: Cases = {
  'chain status': { says: /at epoch \d+/, has: 'recoveries', codes: [0, 5] },
  'chain recover': REFUSED,
  'chain cancel': REFUSED,
  'chain follow': { ...REFUSED, args: ['1200:bafyreibktxmqsilj77dmhxsyuwoipknvlebezzrgwysixtpkpa3qyj2vtq'] },
  'validator move generation': {
    async args(s) {
      const other = await twoCells(s)
      return [other, '1', '--member', (await s.stage.json(other, ['id'])).peerId]
    },
    says: /motion/i,
    has: 'change',
  },
  'validator move members': {
    async args(s) {
      const other = await twoCells(s)
      return [other, '--member', (await s.stage.json(other, ['id'])).peerId]
    },
    says: /motion/i,
    has: 'change',
  },
  'epoch ls': { says: /HEIGHT/, has: 'height' },
  'epoch show': { says: /baf/, has: 'cid' },
  'epoch export': { args: async (s) => ['latest', '-o', await s.file()], says: /saved to/, has: 'output' },
  'epoch verify': { args: async (s) => [await s.saved('epoch', 'export', 'latest')], says: /epoch/, has: 'trust' },
  'validator ls': { says: /\bone\b/, has: 'operators' },
  // test/integration/sensing/mesh-sites.test.ts removes a site, which needs a cell with signals.
  'validator remove-site': { args: ['one'], says: /E_SITE_(UNKNOWN|REPORTS)/, has: false, codes: [4] },
  'validator motions': { says: /motion/i, has: 'motions' },
  'validator move operator': {
    async args(s) {
      const [name, founder] = [s.name(), await s.founder()]
      const { peerId } = await s.stage.json(founder, ['key', 'show'])
      s.node = await s.lone()
      await s.saved('epoch', 'export', 'latest')
      return ['--name', name, '--cell', name, '--weight', '1', '--member', peerId]
    },
    says: /motion/i,
    has: 'change',
  },
  'validator move remove-operator': { args: async (s) => [await twoCells(s)], says: /motion/i, has: 'change' },
  'validator move policy': {
    args: (s) => [`idleEpochMs=${9000 + Number(s.name().slice(1))}ms`],
    says: /motion/i,
    has: 'change',
  },
  'validator move resolution': {
    async args(s) {
      s.node = await s.lone()
      await s.saved('epoch', 'export', 'latest')
      return [await s.file('We keep three copies.'), '--name', 'terms']
    },
    says: /resolution terms: baf/,
    has: 'change',
  },
  // test/integration/mesh/mesh-governance.test.ts proves and repeals a resolution that holds.
  'validator move repeal': { args: ['absent'], says: /E_GOVERNANCE_RESOLUTION/, has: false, codes: [4] },
  // test/integration/mesh/roster-rights.test.ts gives the right back by this motion.
  'validator move found': { args: ['absent'], says: /E_MEMBER_UNKNOWN/, has: false, codes: [4] },
  'validator prove': { args: ['absent', '-o', '-'], says: /E_RESOLUTION_UNKNOWN/, has: false, codes: [4] },
  'validator withdraw': {
    async args(s) {
      await twoCells(s)
      const made = await eventually(
        'the motion is made',
        async () => (await move(s, 'policy', 'idleEpochMs=5s', '--json')).stdout,
      )
      return [JSON.parse(made).id]
    },
    says: /withdrawn/,
    has: 'state',
  },
  'validator vote': {
    async args(s) {
      const other = await twoCells(s)
      await eventually('the motion is made', async () => (await move(s, 'policy', 'idleEpochMs=5s')).code === 0)
      s.node = other
      return [
        (
          await eventually('the other cell sees it', async () =>
            (await s.stage.json(other, ['validators', 'motions'])).motions.find(
              ({ change }) => change.policy?.idleEpochMs,
            ),
          )
        ).id,
      ]
    },
    says: /motion/i,
    has: 'yes',
  },
}

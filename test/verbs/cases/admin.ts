import { mkdir } from 'node:fs/promises'
import { standInManagers } from '../../helpers/service-managers.ts'
import type { Cases, Scene } from '../scene.ts'

async function withStandIns(scene: Scene): Promise<string[]> {
  scene.env = (await standInManagers(await scene.file())).env
  return []
}

export const CASES: Cases = {
  run: { args: async (s) => ((s.node = await s.founder()), []), says: /ready: /, has: 'api', isEndless: true },
  up: {
    args: async (s) => ((s.node = await s.lone()), withStandIns(s)),
    says: /is already in the mesh/,
    has: 'ready',
  },
  stop: {
    args: async (s) => ((s.node = await s.founder()), await s.stage.runApart(s.node), []),
    says: /stop/,
    has: 'stopped',
  },
  'service install': { args: withStandIns, says: /installed: kairos-/, has: 'installed' },
  'service status': { args: withStandIns, says: /not installed/, has: 'running' },
  'service rm': { args: withStandIns, says: /no service is installed/, has: 'removed' },
  'service keep': {
    args: async (s) => ((s.node = s.name()), await mkdir(s.stage.path(s.node), { mode: 0o700 }), withStandIns(s)),
    says: /^$/,
    has: false,
  },
  'config show': { says: /^name: one$/m, has: 'signal' },
  'config get': { args: ['signal'], says: /^source: none$/m, has: 'source' },
  'config set': { args: ['logging.level', 'info'], says: /logging.level = "info"/, has: 'value' },
  'config validate': { says: /: valid/, has: 'valid' },
  'key show': { says: /12D3Koo/, has: 'publicKey' },
  'key export': { args: ['-o', '-'], says: /\S{32}/, has: 'key' },
  'key seal': {
    async args(scene) {
      scene.node = await scene.founder()
      return ['--tpm', `swtpm:path=${await scene.file()}`, '--backup', await scene.saved('key', 'export')]
    },
    says: /E_TPM_UNAVAILABLE/,
    has: false,
    codes: [2],
  },
  'key unseal': { args: async (s) => ((s.node = await s.founder()), []), says: /is not sealed/, has: 'sealed' },
  'log tail': { args: ['--no-follow'], says: /node started/, has: 'msg' },
  'log level': { args: ['info'], says: /COMPONENT/, has: 'levels' },
  completion: { args: ['bash'], says: /complete /, has: false },
}

import type { Cases } from '../scene.ts'

export const CASES: Cases = {
  run: { args: async (s) => ((s.node = await s.founder()), []), says: /ready: /, has: 'api', isEndless: true },
  stop: {
    args: async (s) => ((s.node = await s.founder()), await s.stage.runApart(s.node), []),
    says: /stop/,
    has: 'stopped',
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

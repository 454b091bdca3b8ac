import { defineFeature } from '../../base/host/feature.ts'
import { both, EVERYBODY } from '../../base/host/member-limit.ts'
import { ERRORS } from './errors.ts'

/** Every member may fetch a release, and the server decides for each block. */
const BLOCKS = { ...both(['content.read', 'content.add', 'folder.sync']), from: EVERYBODY } as const

/** Content-addressed files, and the store of their blocks. */
export const content = defineFeature({
  name: 'content',
  rooms: ['content'],
  helpTopic: 'Content',
  verbs: { repo: () => import('./cli-repo.ts') },
  otherNames: {
    dag: 'stat CID',
    'dag import': 'add --car FILE',
    'dag export': 'get --car CID',
    'dag stat': 'stat CID',
    'dag get': 'get --car CID',
    block: 'repo stat',
    'block stat': 'stat CID',
    'object stat': 'stat CID',
    files: 'ls CID',
    'files ls': 'ls CID',
    'files stat': 'stat CID',
    'files read': 'cat CID',
    refs: 'ls CID',
    'refs local': 'repo stat',
    stats: 'repo stat',
    'ipfs gc': 'repo gc',
    'stats repo': 'repo stat',
  },
  // The datastore of `node.helia()` holds its keychain.
  secretStores: ['helia'],
  errors: ERRORS,
  routes: () => import('./routes.ts'),
  routePaths: [
    '/api/v1/cat$',
    '/api/v1/get$',
    '/api/v1/ls$',
    '/api/v1/stat$',
    '/api/v1/diff$',
    '/api/v1/tree',
    '/api/v1/repo',
  ],
  service: () => import('./handlers.ts'),
  limits: {
    actions: { 'content.add': {}, 'content.read': {} },
    streams: {
      '/kairos/blocks/1.0.0': BLOCKS,
      '/kairos/lane/1.0.0': BLOCKS,
      '/kairos/lane/1.1.0': BLOCKS,
      '/ipfs/bitswap/1.2.0': both(['content.read']),
    },
  },
})

import { defineFeature } from '../../../../base/host/feature.ts'
import { READERS } from '../../../../base/host/query-topic.ts'
import { NOBODY } from '../../../../base/host/member-limit.ts'
import type { FolderHome } from './types.ts'

/** The heads and the history of the private folders whose home is this cell, and the client with which devices reach them. */
export const folderHome = defineFeature<FolderHome>({
  name: 'folder-home',
  needs: ['hosting'],
  roles: ['full', 'light'],
  peerRoutes: async () => ({ ...(await import('./peer-routes.ts')), ...(await import('./recovery-route.ts')) }),
  shared: async (node) => (await import('./shared-folders.ts')).listSharedFolders(node),
  commands: () => import('./commands.ts'),
  actions: ['folder.sync'],
  queries: {
    folders: {
      openTo: READERS,
      need: ['folder.sync'],
      columns: [
        ['FOLDER', 64, (row) => row.at('id').text()],
        ['VERSION', 0, (row) => row.at('version').text()],
      ],
    },
    'hosted-folders': {
      openTo: READERS,
      need: NOBODY,
      columns: [
        ['STATE', 8, (row) => row.at('state').text(), ['held', 'lacking']],
        ['VERSION', 0, (row) => row.at('version').text()],
      ],
    },
  },
  departure: { takeOver: async (node, peerId) => (await import('./restored.ts')).findLastOwned(node, peerId) },
  service: () => import('./service.ts'),
  onDemand: { paths: [], maps: ['folders'] },
  limits: { actions: { 'folder.sync': { takesPrefix: true } } },
})

import { defineFeature, type Feature } from '../../../base/host/feature.ts'
import { hasStoredState } from '../../../base/host/stored-state.ts'
import type { FolderSharing } from './device/service.ts'
import { ERRORS } from './errors.ts'

/** Encrypted folders that sync between devices and have copies at other operators. This is the device's side. */
export const folders: Feature<FolderSharing> = defineFeature<FolderSharing>({
  name: 'folders',
  needs: ['folder-home', 'hosting'],
  roles: ['full', 'light'],
  helpTopic: 'Content',
  verbs: { folder: () => import('./device/cli/cli.ts') },
  errors: ERRORS,
  routes: () => import('./device/routes.ts'),
  peerRoutes: () => import('./peer-routes.ts'),
  events: ['folder'],
  onDemand: {
    paths: ['/api/v1/folders', '/api/v1/folder-'],
    isNeeded: (node) => hasStoredState(node, 'folder-devices'),
  },
  departure: {
    mayHold: { what: 'changes of folders that it has not sent', need: ['folder.sync'] },
    handIn: async (node, { signal }) => node.ifRunning(folders)?.handIn(signal) ?? [],
  },
  rescue: () => import('./rescue.ts'),
  service: () => import('./device/service.ts'),
})

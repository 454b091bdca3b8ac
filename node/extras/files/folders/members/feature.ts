import { defineFeature, type Feature } from '../../../../base/host/feature.ts'
import { hasStoredState } from '../../../../base/host/stored-state.ts'
import type { Invitations } from './service.ts'

export const STORE = 'folder-invitations'

/** Connects folders with membership: `invite --folder`, and the folders of a member that is removed. */
export const folderMembers: Feature<Invitations> = defineFeature<Invitations>({
  name: 'folder-members',
  needs: ['folders'],
  roles: ['full', 'light'],
  service: () => import('./service.ts'),
  onDemand: { paths: [], isNeeded: (node) => hasStoredState(node, STORE) },
  inviteToFolder: async (node, ...given) => (await node.load(folderMembers)).invite(...given),
  onPartnerGone: async (...gone) => (await import('./former-partners.ts')).endFoldersWith(...gone),
  shared: async (node) => (await import('./partner-folders.ts')).listFoldersElsewhere(node),
  offered: async (node, cell) => (await import('./partner-folders.ts')).listFoldersFor(node, cell),
  labelOffers: async (...given) => (await import('./partner-folders.ts')).labelFolders(...given),
  onRemoved: async (node, peerId) => (await import('./removed.ts')).takeOffFolders(node, peerId),
})

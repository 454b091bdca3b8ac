import { denied, invalid, io, refused } from '../../../base/host/error-kinds.ts'
import { defineFeature } from '../../../base/host/feature.ts'
import { MEMBERS } from '../../../base/host/query-topic.ts'
import { hasUpdates } from './places.ts'

/** Installs signed releases on one node at a time, and goes back if a node does not return (docs/extras/updates.md). */
export const update = defineFeature({
  name: 'update',
  needs: ['maintenance'],
  helpTopic: 'Upkeep',
  verbs: { update: () => import('./cli.ts') },
  otherNames: { upgrade: 'update apply CID' },
  errors: {
    E_UPDATE_ROOT: invalid('The file is not a valid root of trust.'),
    E_UPDATE_UNTRUSTED: refused('No root of trust was chosen on this node, or on another member of its cell.'),
    E_UPDATE_REMOTE: denied('A root of trust is chosen only on the node’s machine.'),
    E_UPDATE_SPACE: io('The disk has too little room for the release.'),
    E_UPDATE_RELEASE: refused('The release is expired, older, altered, incomplete or signed by too few keys.'),
    E_UPDATE_BY_HAND: refused('The node cannot update itself, for example in a container.'),
    E_UPDATE_STATE: refused('The update is not in a state that allows this step.'),
    E_UPDATE_CHANGED: refused('Another member changed the state of the update first.'),
    E_UPDATE_HALTED: refused('The update has halted or was rolled back.'),
    E_UPDATE_TRIAL: refused('A release on trial must not migrate data.'),
    E_UPDATE_LAUNCH: io('The release that the node’s directory names cannot be started.'),
  },
  events: ['update'],
  queries: {
    update: {
      openTo: MEMBERS,
      need: ['status.read'],
      columns: [
        ['VERSION', 12, (row) => row.at('version').text()],
        [
          'UPDATE',
          12,
          (row) => row.at('state').text(),
          ['running', 'halted', 'rolling back', 'rolled back', 'confirmed'],
        ],
        ['FOLLOWS', 0, (row) => row.at('follows').text()],
      ],
    },
  },
  routes: () => import('./routes.ts'),
  config: () => import('./config.ts'),
  commands: () => import('./commands.ts'),
  launcher: () => import('./entry.ts'),
  service: () => import('./service.ts'),
  onDemand: {
    paths: ['/api/v1/update'],
    maps: ['update'],
    isNeeded: ({ paths }, config) => config.follow !== undefined || hasUpdates(paths.root),
  },
})

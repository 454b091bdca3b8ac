import { defineFeature } from '../../base/host/feature.ts'

/** The process: running and stopping it, its configuration, its key and its log. */
export const admin = defineFeature({
  name: 'admin',
  helpTopic: 'Node',
  verbLabels: {
    up: { topic: 'Setup' },
    config: { topic: 'Setup' },
    key: { topic: 'Setup' },
    log: { topic: 'Diagnostics' },
    completion: { topic: 'Setup' },
  },
  verbs: {
    up: () => import('./cli-up.ts'),
    stop: () => import('./cli-stop.ts'),
    service: () => import('./cli-service.ts'),
    config: () => import('./cli-config.ts'),
    key: () => import('./cli-key.ts'),
    log: () => import('./cli-log.ts'),
    completion: () => import('../../base/cli/completion-verb.ts'),
  },
  otherNames: {
    daemon: 'run',
    start: 'up',
    down: 'stop',
    shutdown: 'stop',
    'key list': 'key show',
    'key ls': 'key show',
    'config edit': 'config set KEY VALUE',
    'log ls': 'log level info',
  },
  routes: () => import('./routes.ts'),
  service: () => import('./handlers.ts'),
})

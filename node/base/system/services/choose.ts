import { IS_MAC, IS_WINDOWS } from '../system.ts'
import { launchd } from './launchd.ts'
import type { Manager, Service } from './manager.ts'
import { systemd } from './systemd.ts'
import { taskScheduler } from './task-scheduler.ts'

export const managerOf: (service: Service) => Manager = IS_WINDOWS ? taskScheduler : IS_MAC ? launchd : systemd

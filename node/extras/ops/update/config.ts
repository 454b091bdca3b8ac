import { z } from 'zod'

export const section = z
  .strictObject({
    method: z
      .enum(['auto', 'launcher', 'off'])
      .default('auto')
      .describe('With auto, the node updates itself unless it is in a container or under a package manager.'),
    follow: z.string().min(1).max(64).exactOptional().describe('The resolution whose release the cell installs.'),
    remote_trust: z
      .boolean()
      .exactOptional()
      .describe('Lets the API and other members choose the root of trust. By default only an appliance does.'),
    settle_s: z.number().min(0).max(3600).default(5).describe('How long a release on trial must stay ready to pass.'),
    hook: z.string().min(1).exactOptional().describe('The program that installs system images, on an appliance.'),
    image: z.string().min(1).exactOptional().describe('The file of a release that update.hook installs.'),
  })
  .prefault({})
  .describe('Signed releases that the node installs by itself.')

export type UpdateConfig = z.output<typeof section>

import { installOnDemand, loadFrom } from '../helpers/npm-cache.ts'

export const { GenericContainer, getContainerRuntimeClient, Wait } = loadFrom(
  await installOnDemand('testcontainers'),
  'testcontainers',
)

export type StartedTestContainer = Awaited<ReturnType<InstanceType<typeof GenericContainer>['start']>>

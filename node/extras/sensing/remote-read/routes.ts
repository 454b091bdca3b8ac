import { defineRoute } from '../../../base/http/route.ts'
import { nothing } from '../../../base/http/shapes.ts'

export const PROTOBUF_TYPE = 'application/x-protobuf'

export const readRemotely = defineRoute({
  method: 'POST',
  path: '/api/v1/prometheus/read',
  policy: 'read',
  action: 'readings.read',
  resources: () => [],
  summary: 'Answers Prometheus’s remote read with the kept readings that the caller may read.',
  params: nothing,
  accepts: [PROTOBUF_TYPE],
  answers: { bytes: [PROTOBUF_TYPE] },
})

/** The messages of etcd's v3 API that we serve. Fields have the names that `consensus/kv` uses, and etcd's numbers. */
import type * as kv from '../../../../consensus/kv/index.ts'
import type { WatchEvent } from '../kv/index.ts'
import { Message } from './protobuf.ts'

export interface Header {
  clusterId?: string
  memberId?: string
  revision?: number
  raftTerm?: number
}

export interface Compare extends Partial<kv.KeyRange> {
  result?: kv.Compare['result']
  target?: kv.Compare['target']
  version?: number
  create?: number
  mod?: number
  value?: Uint8Array
  lease?: kv.LeaseId
}

export interface RequestOp {
  range?: Partial<kv.RangeRequest>
  put?: Partial<kv.PutRequest>
  deleteRange?: Partial<kv.DeleteRangeRequest>
  txn?: TxnRequest
}

export interface TxnRequest {
  compare: Compare[]
  success: RequestOp[]
  failure: RequestOp[]
}

export interface WatchCreate extends Partial<kv.KeyRange> {
  startRevision?: number
  progressNotify?: boolean
  filters: ('noPut' | 'noDelete')[]
  prevKv?: boolean
  watchId?: string
  fragment?: boolean
}

export interface WatchResponse {
  header: Header
  watchId: string
  created?: boolean
  canceled?: boolean
  compactRevision?: number
  cancelReason?: string
  fragment?: boolean
  events?: readonly WatchEvent[]
}

const responseHeader = new Message({
  clusterId: [1, 'uid'],
  memberId: [2, 'uid'],
  revision: [3, 'int'],
  raftTerm: [4, 'int'],
})
const header = [1, () => responseHeader] as const
const keyValue = new Message({
  key: [1, 'bytes'],
  createRevision: [2, 'int'],
  modRevision: [3, 'int'],
  version: [4, 'int'],
  value: [5, 'bytes'],
  lease: [6, 'id'],
})
const keys = { key: [1, 'bytes'], rangeEnd: [2, 'bytes'] } as const
const empty = new Message({})
const onlyHeader = new Message({ header })

const rangeRequest = new Message<Partial<kv.RangeRequest>>({
  ...keys,
  limit: [3, 'int'],
  revision: [4, 'int'],
  sortOrder: [5, ['none', 'ascend', 'descend']],
  sortTarget: [6, ['key', 'version', 'create', 'mod', 'value']],
  serializable: [7, 'bool'],
  keysOnly: [8, 'bool'],
  countOnly: [9, 'bool'],
  minModRevision: [10, 'int'],
  maxModRevision: [11, 'int'],
  minCreateRevision: [12, 'int'],
  maxCreateRevision: [13, 'int'],
})
const rangeResponse = new Message({
  header,
  kvs: [2, () => keyValue, 'repeated'],
  more: [3, 'bool'],
  count: [4, 'int'],
})
const putRequest = new Message<Partial<kv.PutRequest>>({
  key: [1, 'bytes'],
  value: [2, 'bytes'],
  lease: [3, 'id'],
  prevKv: [4, 'bool'],
  ignoreValue: [5, 'bool'],
  ignoreLease: [6, 'bool'],
})
const putResponse = new Message({ header, prevKv: [2, () => keyValue] })
const deleteRequest = new Message<Partial<kv.DeleteRangeRequest>>({ ...keys, prevKv: [3, 'bool'] })
const deleteResponse = new Message({ header, deleted: [2, 'int'], prevKvs: [3, () => keyValue, 'repeated'] })

const operationNames = (side: string) => ({
  range: `${side}_range`,
  put: `${side}_put`,
  deleteRange: `${side}_delete_range`,
  txn: `${side}_txn`,
})
const compare = new Message<Compare>(
  {
    result: [1, ['equal', 'greater', 'less', 'notEqual']],
    target: [2, ['version', 'create', 'mod', 'value', 'lease']],
    key: [3, 'bytes'],
    version: [4, 'int'],
    create: [5, 'int'],
    mod: [6, 'int'],
    value: [7, 'bytes'],
    lease: [8, 'id'],
    rangeEnd: [64, 'bytes'],
  },
  { create: 'create_revision', mod: 'mod_revision' },
)
const requestOp = new Message<RequestOp>(
  {
    range: [1, () => rangeRequest],
    put: [2, () => putRequest],
    deleteRange: [3, () => deleteRequest],
    txn: [4, () => txnRequest],
  },
  operationNames('request'),
)
const txnRequest: Message<TxnRequest> = new Message({
  compare: [1, () => compare, 'repeated'],
  success: [2, () => requestOp, 'repeated'],
  failure: [3, () => requestOp, 'repeated'],
})
const responseOp = new Message(
  {
    range: [1, () => rangeResponse],
    put: [2, () => putResponse],
    deleteRange: [3, () => deleteResponse],
    txn: [4, () => txnResponse],
  },
  operationNames('response'),
)
const txnResponse: Message<object> = new Message({
  header,
  succeeded: [2, 'bool'],
  responses: [3, () => responseOp, 'repeated'],
})

const watchCreate = new Message<WatchCreate>({
  ...keys,
  startRevision: [3, 'int'],
  progressNotify: [4, 'bool'],
  filters: [5, ['noPut', 'noDelete'], 'repeated'],
  prevKv: [6, 'bool'],
  watchId: [7, 'id'],
  fragment: [8, 'bool'],
})
const watchCancel = new Message({ watchId: [1, 'id'] })
const watchRequest = new Message<{ create?: WatchCreate; cancel?: { watchId?: string }; progress?: object }>(
  {
    create: [1, () => watchCreate],
    cancel: [2, () => watchCancel],
    progress: [3, () => empty],
  },
  { create: 'create_request', cancel: 'cancel_request', progress: 'progress_request' },
)
const event = new Message({ type: [1, ['put', 'delete']], kv: [2, () => keyValue], prevKv: [3, () => keyValue] })
const watchResponse = new Message<WatchResponse>({
  header,
  watchId: [2, 'id'],
  created: [3, 'bool'],
  canceled: [4, 'bool'],
  compactRevision: [5, 'int'],
  cancelReason: [6, 'string'],
  fragment: [7, 'bool'],
  events: [11, () => event, 'repeated'],
})

const leaseId = new Message<{ id?: string }>({ id: [1, 'id'] })
const lease = new Message({ header, id: [2, 'id'], ttl: [3, 'int'] })
const leaseDetails = new Message({
  header,
  id: [2, 'id'],
  ttl: [3, 'int'],
  grantedTtl: [4, 'int'],
  keys: [5, 'bytes', 'repeated'],
})

const member = new Message(
  {
    id: [1, 'uid'],
    name: [2, 'string'],
    peerUrls: [3, 'string', 'repeated'],
    clientUrls: [4, 'string', 'repeated'],
    isLearner: [5, 'bool'],
  },
  { peerUrls: 'peerURLs', clientUrls: 'clientURLs', isLearner: 'isLearner' },
)
const alarm = new Message(
  { memberId: [1, 'uid'], alarm: [2, ['none', 'noSpace', 'corrupt']] },
  { memberId: 'memberID' },
)
const statusFields = {
  header,
  version: [2, 'string'],
  dbSize: [3, 'int'],
  leader: [4, 'uid'],
  raftIndex: [5, 'int'],
  raftTerm: [6, 'int'],
  raftAppliedIndex: [7, 'int'],
  errors: [8, 'string', 'repeated'],
  dbSizeInUse: [9, 'int'],
  isLearner: [10, 'bool'],
  storageVersion: [11, 'string'],
  dbSizeQuota: [12, 'int'],
} as const
const statusResponse = new Message(
  statusFields,
  Object.fromEntries(Object.keys(statusFields).map((name) => [name, name])),
)

function method<Request extends object, Response extends object>(
  service: string,
  request: Message<Request>,
  response: Message<Response>,
) {
  return { service: `etcdserverpb.${service}`, request, response }
}

export const METHODS = {
  Range: method('KV', rangeRequest, rangeResponse),
  Put: method('KV', putRequest, putResponse),
  DeleteRange: method('KV', deleteRequest, deleteResponse),
  Txn: method('KV', txnRequest, txnResponse),
  Compact: method('KV', new Message<{ revision?: number }>({ revision: [1, 'int'] }), onlyHeader),
  Watch: method('Watch', watchRequest, watchResponse),
  LeaseGrant: method('Lease', new Message<{ ttl?: number; id?: string }>({ ttl: [1, 'int'], id: [2, 'id'] }), lease),
  LeaseRevoke: method('Lease', leaseId, onlyHeader),
  LeaseKeepAlive: method('Lease', leaseId, lease),
  LeaseTimeToLive: method(
    'Lease',
    new Message<{ id?: string; keys?: boolean }>({ id: [1, 'id'], keys: [2, 'bool'] }),
    leaseDetails,
  ),
  LeaseLeases: method('Lease', empty, new Message({ header, leases: [2, () => leaseId, 'repeated'] })),
  Status: method('Maintenance', empty, statusResponse),
  Defragment: method('Maintenance', empty, onlyHeader),
  Alarm: method(
    'Maintenance',
    new Message<{ action?: string; alarm?: string }>({
      action: [1, ['get', 'activate', 'deactivate']],
      alarm: [3, ['none', 'noSpace', 'corrupt']],
    }),
    new Message({ header, alarms: [2, () => alarm, 'repeated'] }),
  ),
  MemberList: method(
    'Cluster',
    new Message<{ linearizable?: boolean }>({ linearizable: [1, 'bool'] }),
    new Message({ header, members: [2, () => member, 'repeated'] }),
  ),
  Authenticate: method(
    'Auth',
    new Message<{ name?: string; password?: string }>({ name: [1, 'string'], password: [2, 'string'] }),
    new Message({ header, token: [2, 'string'] }),
  ),
}

export type MethodName = keyof typeof METHODS
export type RequestOf<Name extends MethodName> = ReturnType<(typeof METHODS)[Name]['request']['decode']>

export const DIRECT_SYNC_PROTOCOL = '/kairos/direct-sync/1.0.0'

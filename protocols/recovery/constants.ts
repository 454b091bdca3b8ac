export const RECOVERY_PROTOCOL = '/kairos/recovery/1.0.0'

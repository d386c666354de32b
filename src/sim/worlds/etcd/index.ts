/** A simulated etcd, reached through the production client. Start with `member.ts`. */
export { EtcdData } from './data.ts';
export { ETCD_PORT, runEtcdMember, type EtcdPace } from './member.ts';

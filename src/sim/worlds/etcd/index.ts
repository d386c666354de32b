/** An etcd in the simulator, reached by the program's own client: `member.ts` over `data.ts`. */
export { EtcdData } from './data.ts';
export { ETCD_PORT, runEtcdMember, type EtcdPace } from './member.ts';

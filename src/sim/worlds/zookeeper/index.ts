/**
 * A ZooKeeper in the simulator, reached by the program's own client: `member.ts` over `data.ts`, with
 * `requests.ts` for the bytes.
 */
export { ZooKeeperData } from './data.ts';
export { runZooKeeperMember, ZOOKEEPER_PORT } from './member.ts';

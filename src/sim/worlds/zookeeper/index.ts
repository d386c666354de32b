/** A simulated ZooKeeper, reached through the production client. Start with `member.ts`. */
export { ZooKeeperData } from './data.ts';
export { runZooKeeperMember, ZOOKEEPER_PORT } from './member.ts';

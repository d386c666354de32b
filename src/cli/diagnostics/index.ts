/**
 * Support for the troubleshooting commands.
 *
 * Reading order: `health-command.ts` with `outage.ts` and `known-nodes.ts` (without a meta leader),
 * `node-probe.ts` (queries a node directly), `diagnosis.ts` with `cross-slot-advice.ts` and
 * `stopped-proxies.ts` (`doctor`), `key-facts.ts` and `key-report.ts` (`why`), `load-picture.ts` (`top`).
 */

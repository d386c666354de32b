import { Flags } from '@oclif/core';
import { AdminCommand, adminFlags } from '../../cli/admin/admin-command.ts';
import { eventReport } from '../../cli/admin/admin-views.ts';
import { countFlag, durationFlag, limitOfList, timeBefore } from '../../cli/input/flags.ts';
import { repeatedly } from '../../cli/output/repeatedly.ts';

const POLL_MS = 500;
const EVENTS_MAX = 10_000;

export default class EventList extends AdminCommand {
  static override summary = 'Show the audit log: who did what, and when.';
  static override description =
    'Lists the newest event first. With --follow, lists the newest last and streams new ' +
    'events until Ctrl-C; JSON output is then one envelope per line.';
  static override examples = [
    '<%= config.bin %> event list',
    '<%= config.bin %> event list --follow',
    '<%= config.bin %> event list --operation tenant --since 1d',
    '<%= config.bin %> event list --subject "node n1"',
    '<%= config.bin %> event list --limit 1000 --json',
  ];
  static override flags = {
    follow: Flags.boolean({
      char: 'f',
      summary: 'Stream new events as they happen.',
      exclusive: ['before'],
    }),
    operation: Flags.string({
      summary: 'Only this operation, such as tenant.create, or this category, such as tenant.',
      helpValue: '<word>',
    }),
    subject: Flags.string({
      summary: 'Only events about this subject, such as "tenant shop".',
      helpValue: '<words>',
    }),
    since: durationFlag({ min: 1 })({ summary: 'Only entries newer than this duration.' }),
    limit: limitOfList,
    before: countFlag({ min: 1 })({ summary: 'Only events with a lower sequence number.' }),
    ...adminFlags,
  };

  async run(): Promise<void> {
    const { flags } = await this.parse(EventList);
    const { limit, before, operation, subject, since } = flags;
    const wanted = {
      ...(operation === undefined ? {} : { operation }),
      ...(subject === undefined ? {} : { subject }),
      ...(since === undefined ? {} : { sinceMs: timeBefore(since) }),
    };
    if (!flags.follow) {
      const page = before === undefined ? {} : { before };
      const { events } = await this.ask(flags, 'event.list', { limit, ...wanted, ...page });
      await this.print(eventReport(events));
      return;
    }
    let after: number | undefined;
    const poll = async () => {
      // Always send `after`. An older leader then refuses, instead of omitting `newest`.
      const part = after === undefined ? { limit, after: 0 } : { limit: EVENTS_MAX, after };
      const { events, newest } = await this.ask(flags, 'event.list', { ...wanted, ...part });
      if (events.length > 0 || after === undefined) {
        await this.printNext(eventReport(events.toReversed()));
      }
      after = newest;
    };
    await repeatedly(POLL_MS, poll, ({ message }) => this.warn(`${message}; retrying`));
  }
}

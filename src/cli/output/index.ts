/**
 * Command output. A command builds one `Report`, with data for programs and a view for people, and
 * it is rendered in the requested format. Data goes to stdout; messages and progress go to stderr.
 *
 * Start with `output.ts`; `report-stream.ts` handles a series of reports.
 */

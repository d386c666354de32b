/**
 * Code shared by all commands, so that a command only parses its arguments, calls a library and prints.
 *
 * It guarantees one output format (`output/`), one way to fail (`failure.ts`, with the exit codes of
 * `model/errors.ts`), and one way to pass settings (`input/`).
 *
 * Reading order: `main.ts` (the entry point), `base-command.ts`, and then a command, such as `../commands/version.ts`.
 * `manifest.ts` tells oclif where commands are; `help.ts` and `not-found.ts` are its hooks; `build.ts`
 * identifies the build; `sync-directory.ts` makes a written file durable.
 *
 * The other folders each support one group of commands:
 * - `admin/`: commands that call the admin API, and `tenants/` those for tenants and their users.
 * - `setup/`: `init` and `apply`.
 * - `diagnostics/`: `doctor`, `why` and `top`.
 * - `data/`: `kv` and `bench`.
 * - `transfer/`: `import` and `export`.
 * - `serve/`: `node start`, `proxy start` and `meta start`; `processes/` runs them as child processes.
 * - `tls/`: TLS for servers, and `cert`.
 * - `dev/`: `cachectl dev`.
 * - `sim/`: `cachectl sim`.
 *
 * No index here re-exports anything: a command imports single files, so that it starts quickly.
 */

/**
 * TLS for servers, and certificate management.
 *
 * Reading order: `tls-settings.ts`, `running-tls.ts`; for `cachectl cert`, `certificate-flags.ts`,
 * `certificate-directory.ts` (the CA) and `certificate-report.ts`.
 */

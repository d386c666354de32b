/**
 * TLS for servers, and certificate management. A server loads its certificates at the start, and
 * reloads them when the files change or on SIGHUP. `cachectl cert` keeps a CA and its certificates
 * in a directory.
 *
 * Start with `running-tls.ts` and `certificate-directory.ts`.
 */

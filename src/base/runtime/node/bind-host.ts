/**
 * The host to pass to Node's `listen`. Without one, Node binds `::` for both IPv4 and IPv6, or
 * `0.0.0.0` if the kernel has no IPv6. So `::` means all interfaces on every machine.
 */
export function bindHostOf(host: string): string {
  return host === '::' ? '' : host;
}

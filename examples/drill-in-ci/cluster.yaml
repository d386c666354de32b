# The manifest for `cachectl apply`. Change `replicas` to 0, and `npm test` fails.
version: 1
tenants:
  shop:
    secret: { env: SHOP_SECRET }
    replicas: 1
    max-memory: 8gb
    max-qps: 50000

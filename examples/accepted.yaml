# Findings that do not fail `schedscope audit --accept`.
- {namespace: shop, cause: single-replica, reason: "A short outage is acceptable"}

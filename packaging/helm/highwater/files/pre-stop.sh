#!/bin/sh
# Waits for up to $1 seconds until the node can stop. A rolling update deletes the pod with the
# highest ordinal even if another pod is down, and ignores the disruption budget.
#
# Kubernetes stops the node whatever the exit code is, but records a failure as an event.
set -eu

id=${POD_NAME##*-}
deadline=$(($(date +%s) + $1))
errors=0

until report=$(highwater cluster can-stop "$id" --accept-downtime --wait 10); do
    # There is no report if the check itself fails. If that outlasts a controller failover, this
    # node is not serving or the cluster is down, and waiting would only delay a rollback.
    if [ -z "$report" ]; then
        errors=$((errors + 1))
    else
        errors=0
    fi
    if [ $errors -ge 5 ] || [ "$(date +%s)" -ge "$deadline" ]; then
        printf '%s\n' "$report" >&2
        exit 1
    fi
done

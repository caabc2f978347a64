# Decides the next step of an update. The input is a list of the StatefulSet, its pods, and the cluster's members now and a moment
# ago ({} if it cannot be asked).
# The output is "done", "wait for REASON", "evict POD UID", or lines of "delete POD UID".

. as [$set, {items: $items}, {members: $members}, {members: $earlier}]

# Without a leader there is no majority that a node could be needed for.
| ($members // [] | map(select(.role != "learner")) | if any(.role == "leader" and .reachable) then . else [] end) as $voters

# Under traffic, each follower lacks the newest entries. So it is compared with what the leader had a moment ago.
| ($earlier // [] | map(select(.role == "leader").matchIndex) | first // 0) as $needed
| ($voters | map(select((.matchIndex // 0) < $needed).name)) as $behind

| [
    range($set.spec.replicas) | "\($set.metadata.name)-\(.)" as $name
    | ($items | map(select(.metadata.name == $name)) | first)
    | {
        name: $name,
        uid: .metadata.uid,
        exists: (. != null and .metadata.deletionTimestamp == null),
        isOld: (.metadata.labels["controller-revision-hash"] != $set.status.updateRevision),
        isReady: any(.status.conditions[]?; .type == "Ready" and .status == "True"),
        isStopped: any(.status.containerStatuses[]?; .name == "kingbus" and .state.running == null),
        isPending: all(.status.containerStatuses[]?; .name != "kingbus"),
        leads: any($voters[]; .name == $name and .role == "leader")
      }
    # A node can be a part of the majority while its pod is not ready.
    | .works = (.exists and (.isStopped | not) and (.isReady or any($voters[]; .name == $name and .reachable)))
  ] as $pods

| ($pods | map(select(.exists and .isOld))) as $old
| ($old | map(select(.works | not))) as $broken
| ($pods | map(select(.exists and (.isStopped or .isPending) and (.isOld | not)).name)) as $unstarted
# Kubernetes may still take a pod for ready whose machine is off.
| ([($pods[] | select(.works | not)), ($voters[] | select(.reachable | not)) | .name] | unique) as $missing

| if $set.status.observedGeneration != $set.metadata.generation then "wait for Kubernetes to read the StatefulSet"
  elif $old == [] and $missing == [] then "done"
  # The new template may be the cause. An old pod that is away for a moment must be able to come back as it was.
  elif $unstarted != [] then "wait for \($unstarted | join(", ")) to start"
  # A ready pod has a leader. Only the list of members shows which nodes that leader needs: some members may have no pod.
  elif $voters == [] and any($pods[]; .exists and .isReady and (.isStopped | not)) then
    $old | map(select(.isStopped or .isPending) | "delete \(.name) \(.uid)") | first // "wait for the cluster to list its members and its leader"
  # If the cluster cannot be asked, pods that are not ready may still be its majority.
  # Pods without a machine are the last ones, because their successors may not start either.
  elif $members == null and any($broken[]; .isPending | not) then
    $broken | sort_by(.isPending, (.isStopped | not)) | first | "delete \(.name) \(.uid)"
  elif $broken != [] then $broken[] | "delete \(.name) \(.uid)"
  elif $missing != [] then "wait for \($missing | join(", ")) to work"
  # Commits would wait for a node that is behind. That node itself can be replaced, because the new template may make it faster.
  elif $behind - [$old[].name] != [] or ($behind | length) > 1 then "wait for \($behind | join(", ")) to catch up"
  # The leader is the last one, so that it changes only once. An eviction also counts the pods that a drain stops at the same moment.
  else $old | reverse | sort_by(.name != $behind[0], .isReady, .leads) | first | "\(if .isReady then "evict" else "delete" end) \(.name) \(.uid)"
  end

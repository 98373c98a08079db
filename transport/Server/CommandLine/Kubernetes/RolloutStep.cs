namespace DEngine.Server.CommandLine.Kubernetes;

internal enum RolloutAction
{
    Wait,
    Evict,
    Delete,
    Finish,
}

/// <summary>The next step of a rollout.</summary>
/// <param name="Action">The action to take.</param>
/// <param name="Text">A description of the step for the operator.</param>
/// <param name="Pod">The pod to stop, if any.</param>
internal sealed record RolloutStep(RolloutAction Action, string Text, Pod? Pod = null)
{
    /// <summary>
    /// Chooses the next step. A pod serves if both Kubernetes and its node report it ready. A serving node is stopped only while all other pods serve.
    /// Any running node is stopped only while a majority of the voters serves without it.
    /// </summary>
    public static RolloutStep Choose(IReadOnlyList<Pod> pods)
    {
        // Replace an outdated pod whose node is not running first. No majority depends on it, and the new template may be what fixes it. A pod that
        // has served is excluded, because it is only restarting: its old template works, and the new one may not.
        if (pods.FirstOrDefault(pod => pod is { IsOutdated: true, Phase: PodPhase.Idle, Node: null, HasServed: false }) is { } idle)
            return new(RolloutAction.Delete, $"replacing {idle.Name}, whose node is not running", idle);

        Pod[] down = [.. pods.Where(pod => !pod.Serves)];
        if (down.Any(pod => !pod.IsOutdated) || down.Length > pods.Count / 2)
        {
            return new(RolloutAction.Wait, $"waiting for {string.Join(", ", down.Select(pod => pod.Name))} to be ready; "
                + "see `kubectl describe pod` and `kubectl logs` for details");
        }

        // The leader is replaced last, so that leadership moves only once.
        if ((down.FirstOrDefault() ?? pods.Where(pod => pod.IsOutdated).MinBy(pod => pod.Node!.IsLeader)) is not { } next)
        {
            return pods.Any(pod => pod.Node!.Voters > pods.Count)
                ? new(RolloutAction.Wait, $"waiting, because the cluster has more voters than its {pods.Count} pods; "
                    + "run `dengine remove` for each voter without a pod, or increase replicas again")
                : new(RolloutAction.Finish, $"all {pods.Count} pods are up to date and ready");
        }

        // Learners are ready too, so each absent pod is assumed to be a voter. While one of three members is being replaced, there are two voters, and both are
        // needed.
        Pod[] staying = [.. pods.Where(pod => pod.Serves && pod != next)];
        int absent = pods.Count - staying.Length;
        foreach (int voters in staying.Select(pod => pod.Node!.Voters))
        {
            if (Math.Min(voters, pods.Count) - absent <= voters / 2)
            {
                return new(RolloutAction.Wait, $"waiting, because the cluster has {voters} voters and {pods.Count} pods, "
                    + $"so it may need {next.Name} for a quorum; see `dengine cluster`");
            }
        }

        // A pod is ready once the leader reaches it. A follower may still connect to the pod's old address, and then the two could not elect a leader.
        if (next.Serves && staying.Any(pod => !pod.IsSettled))
            return new(RolloutAction.Wait, $"waiting until the other pods have been ready long enough to know each other's addresses; {next.Name} is next");

        // The disruption budget rejects every eviction while two pods are down, so in that case the pod is deleted instead.
        return new(absent > 1 ? RolloutAction.Delete : RolloutAction.Evict, $"replacing {next.Name}", next);
    }
}

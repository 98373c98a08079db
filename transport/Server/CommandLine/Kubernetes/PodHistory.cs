namespace DEngine.Server.CommandLine.Kubernetes;

/// <summary>What one run of the rollout has seen of the pods, by their names.</summary>
internal sealed class PodHistory
{
    private readonly HashSet<string> _served = [];

    /// <returns>The pod with its history.</returns>
    public Pod Observe(Pod pod)
    {
        if (pod.Serves) _served.Add(pod.Name);
        return pod with { HasServed = _served.Contains(pod.Name) };
    }
}

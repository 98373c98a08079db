namespace DEngine.Server.CommandLine.Kubernetes;

/// <summary>Tracks, by pod name, what one run of the rollout has observed about the pods.</summary>
/// <param name="settleTime">How long a pod must serve without interruption to count as settled.</param>
internal sealed class PodHistory(TimeSpan settleTime)
{
    private readonly HashSet<string> _served = [];
    private readonly Dictionary<string, TimeSpan> _servingSince = [];

    /// <param name="pod">The pod's current state.</param>
    /// <param name="now">The current time on a monotonic clock.</param>
    /// <returns>The pod with its history.</returns>
    public Pod Observe(Pod pod, TimeSpan now)
    {
        if (!pod.Serves)
        {
            _servingSince.Remove(pod.Name);
            return pod with { HasServed = _served.Contains(pod.Name) };
        }

        _served.Add(pod.Name);
        _servingSince.TryAdd(pod.Name, now);
        return pod with { HasServed = true, IsSettled = now - _servingSince[pod.Name] >= settleTime };
    }
}

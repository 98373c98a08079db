namespace DEngine.Server.CommandLine.Kubernetes;

/// <summary>What one run of the rollout has seen of the pods, by their names.</summary>
/// <param name="settleTime">How long a pod serves without a break until it is settled.</param>
internal sealed class PodHistory(TimeSpan settleTime)
{
    private readonly HashSet<string> _served = [];
    private readonly Dictionary<string, TimeSpan> _servingSince = [];

    /// <param name="pod">As it is now.</param>
    /// <param name="now">Of a clock that never goes back.</param>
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

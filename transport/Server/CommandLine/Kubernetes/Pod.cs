using System.Text.Json.Nodes;

namespace DEngine.Server.CommandLine.Kubernetes;

internal enum PodPhase
{
    /// <summary>The pod is being deleted, or has not been recreated yet.</summary>
    Leaving,

    /// <summary>The pod's node has not started yet, or has exited.</summary>
    Idle,

    Running,

    /// <summary>Kubernetes reports the pod as ready. If the pod's machine has just failed, this stays out of date for most of a minute.</summary>
    Ready,
}

/// <summary>One pod of the StatefulSet.</summary>
/// <param name="Name">The pod's name, such as dengine-1.</param>
/// <param name="Phase">The pod's state according to Kubernetes.</param>
/// <param name="IsOutdated">Whether the pod was created from an earlier template.</param>
internal sealed record Pod(string Name, PodPhase Phase, bool IsOutdated)
{
    public string? ResourceVersion { get; init; }

    /// <summary>The URL of the node's metrics, or null if the pod has no address.</summary>
    public Uri? Metrics { get; init; }

    /// <summary>The status that the pod's node reports, or null if the node does not respond or is not ready.</summary>
    public ReadyNode? Node { get; init; }

    /// <summary>Whether this run of the rollout command has seen the pod serve, which means that both Kubernetes and its node reported it ready.</summary>
    public bool HasServed { get; init; }

    /// <summary>Whether the pod has served for long enough that DNS returns its current address to every peer.</summary>
    public bool IsSettled { get; init; }

    public bool Serves => Phase == PodPhase.Ready && Node is not null;

    /// <param name="name">The pod's name.</param>
    /// <param name="pod">The pod object from the API server, or null if the pod does not exist.</param>
    /// <param name="revision">The revision of the StatefulSet's current template.</param>
    public static Pod Read(string name, JsonNode? pod, string revision)
    {
        if (pod?["metadata"] is not { } metadata || metadata["deletionTimestamp"] is not null) return new Pod(name, PodPhase.Leaving, IsOutdated: false);

        // A service mesh adds containers of its own.
        JsonNode? status = pod["status"], container = Find(pod["spec"]?["containers"], "name", "dengine");
        PodPhase phase = Find(status?["containerStatuses"], "name", "dengine")?["state"]?["running"] is null ? PodPhase.Idle
            : (string?)Find(status?["conditions"], "type", "Ready")?["status"] == "True" ? PodPhase.Ready : PodPhase.Running;
        return new Pod(name, phase, IsOutdated: (string?)metadata["labels"]?["controller-revision-hash"] != revision)
        {
            ResourceVersion = (string?)metadata["resourceVersion"],
            Metrics = (string?)status?["podIP"] is { } address && (int?)Find(container?["ports"], "name", "monitoring")?["containerPort"] is { } port
                ? new UriBuilder(Uri.UriSchemeHttp, address, port, "/metrics").Uri
                : null,
        };
    }

    private static JsonNode? Find(JsonNode? list, string field, string value) => list?.AsArray().FirstOrDefault(item => (string?)item?[field] == value);
}

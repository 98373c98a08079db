using System.Text.Json.Nodes;

namespace DEngine.Server.CommandLine.Kubernetes;

internal enum PodPhase
{
    /// <summary>It is being deleted, or has not been made again.</summary>
    Leaving,

    /// <summary>Its node has not started yet, or has ended.</summary>
    Idle,

    Running,

    /// <summary>Kubernetes says so. If its machine has just failed, that is out of date for most of a minute.</summary>
    Ready,
}

/// <summary>One pod of the StatefulSet.</summary>
/// <param name="Name">Such as dengine-1.</param>
/// <param name="Phase">What Kubernetes says of it.</param>
/// <param name="IsOutdated">It was made from an earlier template.</param>
internal sealed record Pod(string Name, PodPhase Phase, bool IsOutdated)
{
    public string? ResourceVersion { get; init; }

    /// <summary>Null: it has no address.</summary>
    public Uri? Metrics { get; init; }

    /// <summary>What its node says. Null: the node does not answer, or is not ready.</summary>
    public ReadyNode? Node { get; init; }

    /// <summary>This run of the rollout has seen it serve.</summary>
    public bool HasServed { get; init; }

    /// <summary>It has served for so long that DNS gives every peer its present address.</summary>
    public bool IsSettled { get; init; }

    public bool Serves => Phase == PodPhase.Ready && Node is not null;

    /// <param name="name">The pod's.</param>
    /// <param name="pod">Null: there is none.</param>
    /// <param name="revision">Of the StatefulSet's present template.</param>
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

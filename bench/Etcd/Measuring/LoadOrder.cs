using DEngine.Bench.Etcd.Systems;

namespace DEngine.Bench.Etcd.Measuring;

/// <summary>One turn of load, as a <see cref="Worker"/> runs it.</summary>
/// <param name="Case">What to run.</param>
/// <param name="Endpoint">Of the node that gets the load.</param>
/// <param name="Tls">Null: clear text.</param>
/// <param name="Requests">Of all callers together.</param>
internal sealed record LoadOrder(LoadCase Case, string Endpoint, TlsFiles? Tls, int Requests)
{
    /// <summary>The requests go to the keys from this one on, in their order. Null: to random keys.</summary>
    public int? FirstKey { get; init; }
}

/// <summary>What came of a <see cref="LoadOrder"/>.</summary>
/// <param name="Seconds">From the first request to the last answer.</param>
/// <param name="Latencies">From <see cref="Statistics.LatencyCounts.Take"/>; empty if single requests are not timed.</param>
/// <param name="Failed">Requests that did not succeed.</param>
/// <param name="Error">Why one of them failed.</param>
internal sealed record LoadOutcome(double Seconds, int[] Latencies, long Failed, string? Error);

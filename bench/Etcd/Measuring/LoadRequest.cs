using DEngine.Bench.Etcd.Systems;

namespace DEngine.Bench.Etcd.Measuring;

/// <summary>One turn of load, which is a fixed number of requests, as a <see cref="Worker"/> runs it.</summary>
/// <param name="Case">The case to run.</param>
/// <param name="Endpoint">The endpoint of the node that receives the load.</param>
/// <param name="Tls">The TLS files, or null for plain text.</param>
/// <param name="Requests">The total number of requests of all callers.</param>
internal sealed record LoadRequest(LoadCase Case, string Endpoint, TlsFiles? Tls, int Requests)
{
    /// <summary>The first key, if the requests go to consecutive keys. If it is null, they go to random keys.</summary>
    public int? FirstKey { get; init; }
}

/// <summary>The result of a <see cref="LoadRequest"/>.</summary>
/// <param name="Seconds">The time from the first request to the last response.</param>
/// <param name="Latencies">
/// The latencies, as returned by <see cref="Statistics.LatencyCounts.Take"/>. The array is empty if individual requests are not timed.
/// </param>
/// <param name="Failed">The number of failed requests.</param>
/// <param name="Error">Why one of them failed.</param>
internal sealed record LoadOutcome(double Seconds, int[] Latencies, long Failed, string? Error);

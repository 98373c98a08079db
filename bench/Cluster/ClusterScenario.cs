using DEngine.Bench.Workloads;

namespace DEngine.Bench.Cluster;

/// <summary>Sends one request for the key with the given number.</summary>
internal delegate Task Request(int key);

/// <summary>A load with a number of workers, each of which has one request in progress at a time.</summary>
/// <param name="Name">The name in the result table.</param>
/// <param name="Workers">The number of workers, at least 1.</param>
/// <param name="RequestOf">Returns the request that a given worker sends.</param>
/// <param name="KeyCount">The number of keys from which each request picks one at random.</param>
internal sealed record ClusterScenario(string Name, int Workers, Func<int, Request> RequestOf, int KeyCount = Sizes.Keys);

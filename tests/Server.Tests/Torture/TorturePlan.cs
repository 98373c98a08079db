using DEngine.Server.Tests.Processes;

namespace DEngine.Server.Tests.Torture;

/// <summary>The parameters of a run.</summary>
/// <param name="Duration">How long calls and faults last. The healing and the restore come afterwards.</param>
/// <param name="Seed">Reproduces the random choices, but not the timing.</param>
internal sealed record TorturePlan(TimeSpan Duration, int Seed)
{
    /// <summary>The timeout for everything that must end. It is far longer than needed, so that no result depends on the machine's speed.</summary>
    public static readonly TimeSpan WaitLimit = TimeSpan.FromMinutes(5);

    /// <summary>The most calls a second, of all callers together.</summary>
    public int Rate { get; init; } = 300;

    public StorageMode Mode { get; init; } = StorageMode.All[0];

    /// <summary>Whether reads are sent as eventual and checked as linearizable, so that the run must fail.</summary>
    public bool Cheats { get; init; }

    /// <summary>The reason why the run fills no disks, or null if it fills them.</summary>
    public string? FullDiskSkipReason => Mode.Name.Contains("faster", StringComparison.Ordinal) ? "a full disk stops a node on FASTER" : SmallDisk.Missing;

    /// <summary>Whether the run is long enough to produce every kind of call, fault and overlap. It then fails if one is missing.</summary>
    public bool IsLong => Duration >= TimeSpan.FromMinutes(20);
}

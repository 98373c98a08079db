using DEngine.Server.Tests.Processes;

namespace DEngine.Server.Tests.Torture;

/// <summary>What a run is to do.</summary>
/// <param name="Duration">Of calls and faults. The healing and the restore come after it.</param>
/// <param name="Seed">Repeats the choices, but not the timing.</param>
internal sealed record TorturePlan(TimeSpan Duration, int Seed)
{
    /// <summary>The bound on everything that must end. It is far longer than anything takes, so that no verdict depends on the machine's speed.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromMinutes(5);

    /// <summary>The most calls a second, of all callers together.</summary>
    public int Rate { get; init; } = 300;

    public StorageMode Mode { get; init; } = StorageMode.All[0];

    /// <summary>Reads are sent as eventual and judged as linearizable, so the run must fail.</summary>
    public bool Cheats { get; init; }

    /// <summary>Null: the run fills disks.</summary>
    public string? WhyNoFullDisks => Mode.Name.Contains("faster", StringComparison.Ordinal) ? "a full disk stops a node on FASTER" : SmallDisk.Missing;

    /// <summary>Chance has then brought about every kind of call, fault and overlap, and the run fails if one is missing.</summary>
    public bool IsLong => Duration >= TimeSpan.FromMinutes(20);
}

namespace DEngine.Server.Tests.Processes;

/// <summary>A combination of storage settings for the log and the state.</summary>
/// <param name="Name">The name by which the MODE and MODES variables select this combination.</param>
/// <param name="Settings">Lines of every node's configuration.</param>
internal sealed record StorageMode(string Name, string Settings)
{
    private const string MemFirst = """
        [raft.persistence]
        strategy = "MemFirst"
        flush_policy = { Batch = { threshold = 100, interval_ms = 20 } }
        """;

    private const string Faster = """
        [storage]
        log = "faster"
        state_machine = "faster"
        """;

    /// <summary>
    /// Only the state is on FASTER. The log on FASTER cannot be combined with MemFirst, because what it holds in memory is lost with the process.
    /// </summary>
    private const string FasterState = """
        [storage]
        state_machine = "faster"
        """;

    public static IReadOnlyList<StorageMode> All { get; } =
    [
        new("disk-wal", ""),
        new("mem-wal", MemFirst),
        new("disk-faster", Faster),
        new("mem-faster", MemFirst + "\n" + FasterState),
    ];

    public static StorageMode Of(string name) => All.FirstOrDefault(mode => mode.Name == name)
        ?? throw new ArgumentException($"'{name}' is no mode; {string.Join(", ", All.Select(mode => mode.Name))} are");
}

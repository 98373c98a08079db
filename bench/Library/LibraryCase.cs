using DEngine.Bench.Distance;
using DEngine.Bench.Library.Nodes;

namespace DEngine.Bench.Library;

/// <summary>One load of the library benchmark.</summary>
/// <param name="Key">The name that <c>--cases</c> takes.</param>
/// <param name="Title">The name in the tables.</param>
/// <param name="InFlight">The number of commands that are outstanding at any time.</param>
internal sealed record LibraryCase(string Key, string Title, int InFlight)
{
    private const int Distant = DistantCluster.PeersMs;

    /// <summary>The cases in the order in which they run. Those that need the same kind of cluster are adjacent.</summary>
    public static IReadOnlyList<LibraryCase> All { get; } =
    [
        new("loopback-1", "1 in flight, loopback", 1) { IsChecked = true },
        new("loopback-100", "100 in flight, loopback", 100) { IsChecked = true },
        new("loopback-2000", "2,000 in flight, loopback", 2000) { IsChecked = true },
        new("batch-2000", "2,000 in flight in batches of 16, loopback", 2000) { BatchSize = 16 },
        new("distant-1", $"1 in flight, {Distant} ms apart", 1) { RoundTripMs = Distant },
        new("distant-100", $"100 in flight, {Distant} ms apart", 100) { RoundTripMs = Distant },
        new("distant-2000", $"2,000 in flight, {Distant} ms apart", 2000) { RoundTripMs = Distant, IsChecked = true },
        new("follower-2000", $"2,000 in flight at a follower, {Distant} ms apart", 2000) { RoundTripMs = Distant, IsAtFollower = true },
        new("service-2000", "2,000 in flight, a service, loopback", 2000) { IsService = true },
        new("sqlite-eventual1", "eventual lookups, 1 caller", 1) { Sql = SqlOperation.EventualLookup },
        new("sqlite-eventual100", "eventual lookups, 100 callers", 100) { Sql = SqlOperation.EventualLookup },
        new("sqlite-linearizable1", "linearizable lookups, 1 caller", 1) { Sql = SqlOperation.LinearizableLookup },
        new("sqlite-linearizable100", "linearizable lookups, 100 callers", 100) { Sql = SqlOperation.LinearizableLookup },
        new("sqlite-insert1", "inserts, 1 caller", 1) { Sql = SqlOperation.Insert },
        new("sqlite-insert100", "inserts, 100 callers", 100) { Sql = SqlOperation.Insert },
        new("ef-find1", "EF Core FindAsync, 1 caller", 1) { Sql = SqlOperation.LinearizableLookup, UsesEntityFramework = true },
        new("ef-find100", "EF Core FindAsync, 100 callers", 100) { Sql = SqlOperation.LinearizableLookup, UsesEntityFramework = true },
        new("ef-save1", "EF Core SaveChangesAsync, 1 caller", 1) { Sql = SqlOperation.Insert, UsesEntityFramework = true },
        new("ef-save32", "EF Core SaveChangesAsync, 32 callers", 32) { Sql = SqlOperation.Insert, UsesEntityFramework = true },
        new("ef-save100", "EF Core SaveChangesAsync, 100 callers", 100) { Sql = SqlOperation.Insert, UsesEntityFramework = true },
    ];

    /// <summary>The round-trip time that relays add between the nodes, or 0 for no relays.</summary>
    public int RoundTripMs { get; private init; }

    public bool IsAtFollower { get; private init; }

    public SqlOperation Sql { get; private init; }

    /// <summary>What a DEngine node replicates.</summary>
    public NodeKind Kind => UsesEntityFramework ? NodeKind.EntityFramework
        : Sql != SqlOperation.None ? NodeKind.Database
        : IsService ? NodeKind.Service : NodeKind.StateMachine;

    /// <summary>The number of commands in one proposal of the current build. A release proposes single commands.</summary>
    public int BatchSize { get; private init; } = 1;

    private bool IsService { get; init; }

    private bool UsesEntityFramework { get; init; }

    /// <summary>Whether <c>make bench-check</c> runs the case.</summary>
    private bool IsChecked { get; init; }

    /// <summary>Returns the cases that a key, a word of a key, or "check" selects.</summary>
    /// <exception cref="ArgumentException">A filter selects no case.</exception>
    public static IReadOnlyList<LibraryCase> Select(string[] filters) =>
        filters.FirstOrDefault(filter => !All.Any(line => line.Matches(filter))) is { } unknown
            ? throw new ArgumentException(
                $"\"{unknown}\" selects no case. Use \"check\", or one of these names or a word of it: {string.Join(", ", All.Select(line => line.Key))}.")
            : [.. All.Where(line => filters.Any(line.Matches))];

    private bool Matches(string filter) => filter == "check" ? IsChecked : filter == Key || Key.Split('-').Contains(filter);
}

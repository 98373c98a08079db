using DEngine.Bench.Etcd;

namespace DEngine.Bench.Postgres;

/// <summary>The command line of <see cref="PostgresCommand"/>.</summary>
internal sealed record PostgresOptions
{
    public IReadOnlyList<StoreWorkload> Workloads { get; private init; } = StoreWorkload.Usual;

    public IReadOnlyList<int> Callers { get; private init; } = [1, 32];

    public int Rounds { get; private init; } = 3;

    /// <summary>The length of one turn, in seconds.</summary>
    public double Window { get; private init; } = 1;

    /// <summary>The time after which a system's warm-up begins no further round, in seconds.</summary>
    public double WarmUp { get; private init; } = 60;

    /// <summary>The number of rows, in multiples of 50,000.</summary>
    public int Scale { get; private init; } = 1;

    public TimeSpan RoundTrip { get; private init; }

    public bool UsesLeases { get; private init; }

    public bool UsesSecret { get; private init; }

    /// <summary>The cases. Those away from the leader are limited to the simplest read and write.</summary>
    public IEnumerable<StoreCase> Cases =>
        from workload in Workloads
        from place in Enum.GetValues<CallerPlace>()
        where (place, workload.Name) is (CallerPlace.Leader, _) or (_, "lookup") or (CallerPlace.Follower, "insert")
        from callers in Callers
        select new StoreCase(workload, callers, place);

    /// <exception cref="ArgumentException">The message says what is wrong.</exception>
    public static PostgresOptions Parse(string[] arguments) => arguments.Chunk(2).Aggregate(new PostgresOptions(), static (parsed, pair) => pair switch
    {
        ["--cases", "queries"] => parsed with { Workloads = StoreWorkload.Queries },
        ["--cases", string value] => parsed with { Workloads = [.. value.Split(',').Distinct().Select(WorkloadNamed)] },
        ["--callers", string value] => parsed with { Callers = [.. value.Split(',').Select(count => EtcdOptions.Number(pair[0], count, 1, 40)).Distinct()] },
        ["--rounds", string value] => parsed with { Rounds = EtcdOptions.Number(pair[0], value, 1, 1000) },
        ["--window", string value] => parsed with { Window = EtcdOptions.Number(pair[0], value, 0.01, 60) },
        ["--warm-up", string value] => parsed with { WarmUp = EtcdOptions.Number(pair[0], value, 0.0, 600) },
        ["--scale", string value] => parsed with { Scale = EtcdOptions.Number(pair[0], value, 1, 20) },
        ["--rtt", string value] => parsed with { RoundTrip = TimeSpan.FromMilliseconds(EtcdOptions.Number(pair[0], value, 0.0, 100)) },
        ["--reads", "lease"] => parsed with { UsesLeases = true },
        ["--security", "secret"] => parsed with { UsesSecret = true },
        _ => throw new ArgumentException(
            $"\"{string.Join(' ', pair)}\" is not an option with its value. The options are --cases A,B, --callers N,M, --rounds N, --window SECONDS, "
            + "--warm-up SECONDS, --scale N, --rtt MILLISECONDS, --reads lease and --security secret."),
    });

    private static StoreWorkload WorkloadNamed(string name) => StoreWorkload.All.FirstOrDefault(workload => workload.Name == name)
        ?? throw new ArgumentException($"\"{name}\" is not a case. The cases are {string.Join(", ", StoreWorkload.All.Select(static known => known.Name))}.");
}

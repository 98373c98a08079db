namespace DEngine.Mutants.Switching;

/// <summary>What a <see cref="Worker"/> is asked: to run one seed or one test with some changes made.</summary>
/// <param name="Seed">0: it is a test.</param>
/// <param name="Test">Its place in <see cref="Suite.Names"/>.</param>
internal sealed record Job(long Seed, int Test = 0)
{
    /// <summary>Numbers of the sites whose change is made.</summary>
    public int[] On { get; init; } = [];

    /// <summary>Wall clock; what takes longer has failed.</summary>
    public TimeSpan Limit { get; init; } = TimeSpan.FromMinutes(5);

    /// <summary>Executions of sites; what takes more has failed.</summary>
    public long StepsMax { get; init; } = long.MaxValue;
}

/// <summary>What a <see cref="Worker"/> answers.</summary>
/// <param name="Failure">The reason; empty when the job has passed.</param>
/// <param name="Trace">The trace hash of a seed; 0 for a test.</param>
internal sealed record JobResult(string Failure, ulong Trace = 0)
{
    public bool IsFailure => Failure.Length > 0;

    public TimeSpan Elapsed { get; init; }

    /// <summary>Executions of sites; only if no change was made.</summary>
    public long Steps { get; init; }

    /// <summary>Sites that were executed; only if no change was made.</summary>
    public int[] Reached { get; init; } = [];

    /// <summary>Those of them at which the change would have given another value.</summary>
    public int[] Acted { get; init; } = [];
}

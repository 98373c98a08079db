namespace DEngine.Mutants;

/// <summary>The result of running a sweep or a test with a mutant.</summary>
/// <param name="IsFound">Whether a seed or the test failed.</param>
/// <param name="Checker">What detected the mutant: the first word of the reason, or TEST. Otherwise, what kept the sweep from finishing.</param>
/// <param name="Seed">The first seed that failed; 0 when none did.</param>
/// <param name="Reason">The reason as printed, or what happened instead.</param>
internal sealed record Outcome(bool IsFound, string Checker, long Seed, string Reason)
{
    /// <summary>The <see cref="Checker"/> of a mutant that the test it names has found.</summary>
    public const string FailedTest = "TEST";

    private const string NotRun = "STALE";

    /// <summary>The mutant no longer applies: its lines, its file or its test are gone, or it does not compile.</summary>
    public bool IsStale => Checker == NotRun;

    public static Outcome Stale(string reason) => new(false, NotRun, 0, reason);

    /// <exception cref="MutantException">This outcome, which comes from the unchanged tree, is a failure.</exception>
    public void RequirePass(string what)
    {
        if (IsStale || (!IsFound && Checker.Length == 0)) return;
        throw new MutantException($"the unchanged tree does not pass {what}: {Checker} {Reason}");
    }
}

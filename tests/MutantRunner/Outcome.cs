namespace DEngine.Mutants;

/// <summary>What a sweep, or a test, made of a tree.</summary>
/// <param name="IsFound">Whether a seed or the test failed.</param>
/// <param name="Checker">What noticed: the first word of the reason, TEST, or what kept the sweep from its end.</param>
/// <param name="Seed">The first seed that failed: that many were needed. 0 when none did.</param>
/// <param name="Reason">The reason as printed, or what happened instead.</param>
/// <param name="Seconds">Of the sweep or test, without the compiler; 0 if it was tried together with others.</param>
internal sealed record Outcome(bool IsFound, string Checker, long Seed, string Reason, double Seconds)
{
    /// <summary>What <see cref="Checker"/> says of a mutant that does not compile, or that changes nothing that its trial runs.</summary>
    public const string NotTried = "BROKEN";

    /// <summary>What <see cref="Checker"/> says of a mutant that a test of its own has found.</summary>
    public const string FailedTest = "TEST";

    /// <exception cref="MutantException">This outcome, which is of the unchanged tree, is no pass.</exception>
    public void RequirePass(string what)
    {
        if (IsFound || Checker.Length > 0) throw new MutantException($"the unchanged tree does not pass {what}: {(Seed > 0 ? $"seed {Seed}" : Checker)} {Reason}");
    }
}

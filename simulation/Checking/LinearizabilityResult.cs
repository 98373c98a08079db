using DEngine.Simulation.Checking.Histories;

namespace DEngine.Simulation.Checking;

/// <summary>Specifies the operations that the keys of a history support.</summary>
public enum LinearizabilityModel
{
    /// <summary>A register that supports read and write.</summary>
    Register,

    /// <summary>A register that supports read, write and compare-and-set.</summary>
    Cas,

    /// <summary>A key-value store that supports read, write, compare-and-set, delete and append.</summary>
    KeyValue,
}

/// <summary>Specifies the outcome of a linearizability check.</summary>
public enum Verdict
{
    /// <summary>
    /// The history is linearizable: its operations can be ordered consistently with real time and with the behavior of a single register or key-value store.
    /// </summary>
    Linearizable,

    /// <summary>
    /// The history is proven not to be linearizable: no order of its operations is consistent with real time and with the behavior of a single register or
    /// key-value store.
    /// </summary>
    NotLinearizable,

    /// <summary>The search reached its limit, so it is unknown whether the history is linearizable. Never treat this as a pass.</summary>
    Undecided,
}

/// <summary>Provides the limits for a linearizability check.</summary>
public sealed record LinearizabilityOptions
{
    /// <summary>The default value of <see cref="ConfigurationsMax"/>.</summary>
    public const int DefaultConfigurationsMax = 4_000_000;

    /// <summary>
    /// Gets the maximum number of search states (configurations) to keep in memory for one key, beyond which the key is undecided. It must be at least 1, and
    /// the default is 4,000,000. A million configurations take at most 100 MB.
    /// </summary>
    public int ConfigurationsMax { get; init; } = DefaultConfigurationsMax;
}

/// <summary>Represents the result of a linearizability check.</summary>
/// <param name="Verdict">
/// The overall verdict: <c>NotLinearizable</c> if any key is not linearizable; otherwise <c>Undecided</c> if any key is undecided; otherwise
/// <c>Linearizable</c>.
/// </param>
/// <param name="OperationCount">The number of operations in the history, with any outcome.</param>
/// <param name="KeyCount">The number of distinct keys in the history.</param>
/// <param name="ViolatingKeys">The keys that are not linearizable, in order of first appearance.</param>
/// <param name="UndecidedKeys">The keys for which the search reached its limit, in order of first appearance.</param>
/// <param name="Violation">The violation on the first key that is not linearizable, or null if there is none.</param>
/// <param name="Configurations">The total number of search states (configurations) that were stored, over all keys.</param>
public sealed record LinearizabilityResult(
    Verdict Verdict,
    int OperationCount,
    int KeyCount,
    IReadOnlyList<string> ViolatingKeys,
    IReadOnlyList<string> UndecidedKeys,
    Violation? Violation,
    long Configurations)
{
    /// <summary>Returns a one-line summary of the result or, for a violation, its full explanation.</summary>
    public override string ToString() => Verdict switch
    {
        Verdict.Linearizable => $"ok: {OperationCount} operations on {KeyCount} keys linearizable",
        Verdict.NotLinearizable => Violation?.Explanation + (ViolatingKeys.Count > 1
            ? $"\n  {ViolatingKeys.Count - 1} more of {KeyCount} keys are not linearizable"
            : string.Empty),
        Verdict.Undecided => $"undecided: the search of {UndecidedKeys.Count} of {KeyCount} keys, "
            + $"first {HistoryValue.From(UndecidedKeys[0])}, reached its limit of configurations; the history may or may not be linearizable",
        _ => throw new InvalidOperationException($"no such verdict: {Verdict}"),
    };
}

/// <summary>Explains why a key's history is not linearizable.</summary>
/// <param name="Key">The key whose history is not linearizable.</param>
/// <param name="Unplaceable">
/// The operation whose completion made the history non-linearizable. All operations that completed before it can be ordered, but no such order has a valid
/// position for this one.
/// </param>
/// <param name="IsEarliest">
/// Whether this is known to be the earliest violation on the key. If false, the search reached its limit, and an earlier operation may already violate
/// linearizability.
/// </param>
/// <param name="Placed">
/// One valid order of the operations that completed before the violating one (<paramref name="Unplaceable"/>). Operations that had not completed are included
/// only where they are needed to explain a result.
/// </param>
/// <param name="Concurrent">
/// The operations that overlap in time with the violating one (<paramref name="Unplaceable"/>), in order of invocation. Failed operations are omitted.
/// </param>
/// <param name="Explanation">A human-readable explanation of at most 30 lines.</param>
public sealed record Violation(
    string Key,
    Operation Unplaceable,
    bool IsEarliest,
    IReadOnlyList<Operation> Placed,
    IReadOnlyList<Operation> Concurrent,
    string Explanation);

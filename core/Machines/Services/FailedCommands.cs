using System.Collections.Immutable;

namespace DEngine.Core.StateMachine.Services;

/// <summary>A timer or a call's result whose command has thrown an exception. It is kept until an operator retries or drops it (U13).</summary>
/// <param name="Index">
/// The index of the entry at which the command threw. Operators identify the failure by this index, so a delayed duplicate of an admin request has no effect.
/// </param>
/// <param name="DateMs">The date of that entry.</param>
/// <param name="Error">The type name of the exception. Its message may differ between nodes, and is written to their logs.</param>
/// <param name="Command">The command that threw.</param>
internal sealed record FailedCommand(long Index, long DateMs, string Error, KeptCommand Command)
{
    /// <summary>The size of the command's data, plus an estimate for the objects that hold it.</summary>
    public int Bytes => (2 * Command.Key.Length) + Command.Json.Length + Command.Body.Length + 320;
}

/// <summary>The failed timers, or the failed call results, of one service. Each key occurs at most once. Immutable.</summary>
internal sealed class FailedCommands
{
    private readonly ImmutableSortedDictionary<string, long> _byKey;
    private readonly ImmutableSortedDictionary<long, FailedCommand> _byIndex;

    private FailedCommands(ImmutableSortedDictionary<string, long> byKey, ImmutableSortedDictionary<long, FailedCommand> byIndex, long bytes) =>
        (_byKey, _byIndex, Bytes) = (byKey, byIndex, bytes);

    public static FailedCommands Empty { get; } =
        new(ImmutableSortedDictionary.Create<string, long>(StringComparer.Ordinal), ImmutableSortedDictionary<long, FailedCommand>.Empty, 0);

    public int Count => _byIndex.Count;

    public long Bytes { get; }

    /// <summary>All failed commands, oldest first.</summary>
    public IEnumerable<FailedCommand> All => _byIndex.Values;

    public bool Has(string key) => _byKey.ContainsKey(key);

    public FailedCommand? Find(long index) => _byIndex.GetValueOrDefault(index);

    /// <param name="failed">The command to add. Its key must not be present yet.</param>
    public FailedCommands With(FailedCommand failed) =>
        new(_byKey.Add(failed.Command.Key, failed.Index), _byIndex.Add(failed.Index, failed), Bytes + failed.Bytes);

    public FailedCommands Without(string key) =>
        _byKey.TryGetValue(key, out long index) ? new(_byKey.Remove(key), _byIndex.Remove(index), Bytes - _byIndex[index].Bytes) : this;
}

using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.Control;

/// <summary>
/// The digests that one replica has computed at a check, which is a log entry at which all replicas compute digests so that they can be compared.
/// </summary>
/// <param name="Replies">A hash chain over all the replica's replies so far.</param>
/// <param name="Shape">
/// Identifies the format in which the code writes its state, or is 0 if the state was not hashed. Only states with the same shape can be compared.
/// </param>
/// <param name="State">A hash of the state's snapshot pieces.</param>
internal readonly record struct CheckResult(ulong Replies, uint Shape, ulong State)
{
    public static CheckResult Read(BinaryReader reader) => new(reader.ReadUInt64(), reader.ReadUInt32(), reader.ReadUInt64());

    public void Write(BinaryWriter writer)
    {
        writer.Write(Replies);
        writer.Write(Shape);
        writer.Write(State);
    }
}

/// <summary>
/// Detects whether the replicas of one state machine have diverged (U6). It counts the digests that the voters report for the newest check, and
/// records whether a majority agrees. It is replicated state, which depends only on the log.
/// </summary>
internal sealed class Comparison
{
    private readonly SortedDictionary<uint, CheckResult> _results = [];
    private bool _isWithState;

    /// <summary>The index of the newest check, or 0 if there is none. Results for older checks are ignored.</summary>
    public long CheckIndex { get; private set; }

    /// <summary>The index of the newest check at which a majority reported the same replies.</summary>
    public long AgreedIndex { get; private set; }

    /// <summary>
    /// The index of the check at which voters differ and no majority agrees, or 0 if there is no such dispute. Nothing is served during a dispute.
    /// </summary>
    public long DisputedIndex { get; private set; }

    /// <summary>Whether anything has changed since the last check.</summary>
    public bool AreRepliesUnchecked { get; private set; }

    /// <summary>Whether anything has changed since the last check that included the state.</summary>
    public bool IsStateUnchecked { get; private set; }

    public bool IsSettled => DisputedIndex == 0 && AgreedIndex >= CheckIndex;

    /// <summary>Whether a majority reported the same state at the newest check.</summary>
    public bool IsStateAgreed { get; private set; }

    public static Comparison Read(BinaryReader reader)
    {
        var read = new Comparison { CheckIndex = reader.ReadInt64(), AgreedIndex = reader.ReadInt64(), DisputedIndex = reader.ReadInt64() };
        (read.AreRepliesUnchecked, read.IsStateUnchecked) = (reader.ReadBoolean(), reader.ReadBoolean());
        (read._isWithState, read.IsStateAgreed) = (reader.ReadBoolean(), reader.ReadBoolean());
        foreach ((uint node, CheckResult result) in reader.ReadList(() => (reader.ReadUInt32(), CheckResult.Read(reader)))) read._results[node] = result;
        return read;
    }

    public void Write(BinaryWriter writer)
    {
        foreach (long index in (ReadOnlySpan<long>)[CheckIndex, AgreedIndex, DisputedIndex]) writer.Write(index);
        foreach (bool flag in (ReadOnlySpan<bool>)[AreRepliesUnchecked, IsStateUnchecked, _isWithState, IsStateAgreed]) writer.Write(flag);
        writer.WriteList(_results, result =>
        {
            writer.Write(result.Key);
            result.Value.Write(writer);
        });
    }

    /// <summary>Returns whether a voter's result for the newest check is missing and could still affect the outcome.</summary>
    public bool Awaits(NodeId voter) => !_results.ContainsKey(voter.Value) && (AgreedIndex < CheckIndex || (_isWithState && !IsStateAgreed));

    public void OnChanged() => AreRepliesUnchecked = IsStateUnchecked = true;

    public void OnCheck(long index, bool withState)
    {
        Invariant.Holds(index == 0 || index > Math.Max(CheckIndex, AgreedIndex),
            "check indexes increase along the log (U9)", index, Math.Max(CheckIndex, AgreedIndex));
        (CheckIndex, _isWithState, IsStateAgreed) = (index, withState, false);
        AreRepliesUnchecked = false;
        IsStateUnchecked &= !withState;
        _results.Clear();
    }

    /// <summary>Cancels the open check and any dispute, after an operator has skipped a command or adopted a state.</summary>
    public void Restart()
    {
        OnCheck(0, withState: false);
        DisputedIndex = 0;
        OnChanged();
    }

    /// <summary>Counts a voter's result for the newest check.</summary>
    /// <returns>Whether this result has completed a majority for its replies, and whether it has completed one for its state.</returns>
    public (bool Replies, bool State) OnResult(NodeId voter, CheckResult result, NodeId[] voters)
    {
        _results[voter.Value] = result;
        CheckResult[] all = [.. voters.Where(other => _results.ContainsKey(other.Value)).Select(other => _results[other.Value])];
        int majority = (voters.Length / 2) + 1;
        bool agreesOnReplies = AgreedIndex < CheckIndex && all.Count(other => other.Replies == result.Replies) >= majority;
        bool agreesOnState = !IsStateAgreed && result.Shape != 0 && all.Count(other => other == result) >= majority;
        if (agreesOnReplies) AgreedIndex = CheckIndex;
        IsStateAgreed |= agreesOnState;

        bool repliesDiffer = AgreedIndex < CheckIndex && Array.Exists(all, other => other.Replies != result.Replies);
        bool statesDiffer = !IsStateAgreed && Array.Exists(all, one => one.Shape != 0
            && Array.Exists(all, other => (other.Replies, other.Shape) == (one.Replies, one.Shape) && other.State != one.State));
        if (repliesDiffer || statesDiffer) DisputedIndex = CheckIndex;
        else if (AgreedIndex == CheckIndex) DisputedIndex = 0;
        Invariant.Holds(Math.Max(AgreedIndex, DisputedIndex) <= CheckIndex,
            "nothing is agreed or disputed beyond the newest check (U9)", (AgreedIndex, DisputedIndex), CheckIndex);
        Invariant.Holds(!IsStateAgreed || IsSettled, "a majority that agrees on the state also agrees on the replies, and ends a dispute (U9)",
            (AgreedIndex, DisputedIndex), CheckIndex);
        return (agreesOnReplies, agreesOnState);
    }
}
